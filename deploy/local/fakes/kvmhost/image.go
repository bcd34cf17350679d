package kvmhost

import (
	"context"
	"crypto/sha256"
	_ "embed" // for the scripts
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
)

var (
	//go:embed scripts/disk.sh
	diskScript string
	//go:embed scripts/tiny.sh
	tinyScript string
	//go:embed scripts/debian.sh
	debianScript string
)

// Image is an entry of kvm.images in the providers file.
type Image struct {
	Name   string `json:"name"`
	File   string `json:"file,omitempty"`
	URL    string `json:"url,omitempty"`
	SHA256 string `json:"sha256"`
}

// TinyImage returns a guest that boots in seconds and runs Squid.
func TinyImage(ctx context.Context) (Image, error) { return cachedImage(ctx, "tiny", tinyScript) }

// DebianImage returns a guest with systemd and cloud-init. Its first build takes minutes.
func DebianImage(ctx context.Context) (Image, error) { return cachedImage(ctx, "debian", debianScript) }

// FileImage describes an existing image file.
func FileImage(name, file string) (Image, error) {
	f, err := os.Open(file) // #nosec G304 -- the caller's image
	if err != nil {
		return Image{}, err
	}
	defer func() { _ = f.Close() }()
	hash := sha256.New()
	_, err = io.Copy(hash, f)
	return Image{Name: name, File: file, SHA256: fmt.Sprintf("%x", hash.Sum(nil))}, err
}

// cachedImage builds an image once per version of its script, in the user's cache directory.
func cachedImage(ctx context.Context, name, script string) (Image, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return Image{}, err
	}
	script = diskScript + script
	file := filepath.Join(cache, "fairlead", "guests", fmt.Sprintf("%s-%.8x.qcow2", name, sha256.Sum256([]byte(script))))
	if _, err := os.Stat(file); err != nil {
		if err := build(ctx, script, file); err != nil {
			return Image{}, fmt.Errorf("build the %s guest image: %w", name, err)
		}
	}
	return FileImage(name, file)
}

func build(ctx context.Context, script, file string) error {
	if err := CheckRequirements(); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(file), "build-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	// Run the script in its own PID and mount namespaces, so that an interrupted build leaves no process and no
	// mount behind.
	cmd := exec.CommandContext(ctx, "unshare", "--mount-proc", "--pid", "--kill-child", "bash", "-c", script) // #nosec G204 -- an embedded script
	cmd.Dir = work
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, tail(out))
	}
	// os.Link does not overwrite a file, so the first of several concurrent builds wins. The first image must not
	// be replaced, because its digest may already be in use.
	if err := os.Link(filepath.Join(work, "image.qcow2"), file); !os.IsExist(err) {
		return err
	}
	return nil
}
