package ec2

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// The images that exist in every region.
const (
	// DebianImage is the latest official one for x86-64, and DebianARMImage for arm64.
	DebianImage    = "ami-0deb0000000000002"
	DebianARMImage = "ami-0deb0000000000003"
)

//go:embed images.json
var images []byte

// fastTags runs when Python starts. To read one resource's tags, moto scans those of all resources, so a request
// would take seconds with a hundred instances.
const fastTags = `from moto.ec2.models.core import TaggedEC2Resource
TaggedEC2Resource.get_tags = lambda r: [{"key": k, "value": v} for k, v in r.ec2_backend.tags.get(r.id, {}).items()]
`

var listening = regexp.MustCompile(`Running on (http://127\.0\.0\.1:\d+)`)

// Moto is a running moto_server. Several fronts can share it, each with its own accounts.
type Moto struct {
	url      string
	cmd      *exec.Cmd
	accounts atomic.Int64
}

// StartMoto starts moto_server from PATH or $FAIRLEAD_BIN on a loopback port, and writes its log to dir.
func StartMoto(ctx context.Context, dir string) (*Moto, error) {
	program, err := exec.LookPath("moto_server")
	if err != nil {
		program = filepath.Join(os.Getenv("FAIRLEAD_BIN"), "moto_server")
	}
	imagesFile, logFile := filepath.Join(dir, "images.json"), filepath.Join(dir, "moto.log")
	log, err := os.Create(filepath.Clean(logFile))
	if err := errors.Join(err, os.WriteFile(imagesFile, images, 0o600), os.WriteFile(filepath.Join(dir, "sitecustomize.py"), []byte(fastTags), 0o600)); err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	m := &Moto{cmd: exec.CommandContext(ctx, program, "--host", "127.0.0.1", "--port", "0")} // #nosec G204 G702 -- a test dependency
	m.cmd.Env = append(os.Environ(), "MOTO_AMIS_PATH="+imagesFile, "PYTHONPATH="+dir, "AWS_EC2_METADATA_DISABLED=true", "PYTHONUNBUFFERED=1")
	m.cmd.Stdout, m.cmd.Stderr = log, log
	if err := m.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start moto; deploy/tools/setup.sh chaos-ec2 installs it: %w", err)
	}
	err = wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, 2*time.Minute, true, func(context.Context) (bool, error) {
		text, err := os.ReadFile(filepath.Clean(logFile))
		if match := listening.FindSubmatch(text); match != nil {
			m.url = string(match[1])
		}
		return m.url != "", err
	})
	if err != nil {
		m.Close()
		return nil, fmt.Errorf("wait for moto; see %s: %w", logFile, err)
	}
	return m, nil
}

// Close stops the server.
func (m *Moto) Close() {
	_ = m.cmd.Process.Kill()
	_ = m.cmd.Wait()
}
