package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"

	"sigs.k8s.io/kustomize/api/types"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/fetch"
)

// maxRepositories bounds the remote repositories of one build.
const maxRepositories = 20

// Remote fetches the files and repositories that kustomizations refer to by URL. It decides which hosts are
// allowed.
type Remote interface {
	// File downloads at most limit bytes.
	File(ctx context.Context, url string, limit int64) ([]byte, error)
	// Repository returns the files at a revision, which is empty for the default branch.
	Repository(ctx context.Context, url, revision string) (fs.FS, error)
}

// remoteBase is a revision of a git repository.
type remoteBase struct{ url, revision string }

var (
	// gitURL splits a remote path into its host and the rest.
	gitURL = regexp.MustCompile(`(?i)^((?:https?|ssh)://[^/]+/|[a-z][a-z0-9-]*@[^:/]+[:/]|github\.com[/:])(.+)$`)
	// gitOnlyURL matches a URL that has the markings of a git repository, such as ".git", "?ref=" or a "//" in its
	// path.
	gitOnlyURL = regexp.MustCompile(`[^:]//|\.git($|[/?])|/_git/|[?&](ref|version)=`)
	// repositoryPatterns split a URL path into the repository and the folder within it. They are in the order
	// in which kustomize tries them.
	repositoryPatterns = []*regexp.Regexp{
		regexp.MustCompile(`^(.*?_git/[^/]+)(.*)$`),
		regexp.MustCompile(`^(.*?)//(.*)$`),
		regexp.MustCompile(`^(.*?\.git)($|/.*)`),
		regexp.MustCompile(`^([^/]+/[^/]+)(.*)$`),
	}
)

// fetchResource fetches the URL in *entry into the buildFS, the file system that kustomize builds from. It
// replaces *entry with the path of the copy. It returns the location of a folder in a git repository, or the zero
// location for a single file.
//
// Like kustomize, it tries an HTTP URL first as a file and then as a repository. A URL with a manifest's
// extension, such as .yaml, is tried only as a file. Any other URL that matches gitOnlyURL is tried only as a
// repository.
func (e *expander) fetchResource(at location, entry *string) (location, error) {
	base, dir, isGit := parseRemoteBase(*entry)
	if !isURL(*entry) && !isGit {
		return location{}, errors.New("a remote resource must be an HTTP, HTTPS or SSH URL")
	}
	if onlyFile := !isGit || mayBeManifest(urlPath(*entry)); isURL(*entry) && (onlyFile || !gitOnlyURL.MatchString(*entry)) {
		if done, err := e.tryAsFile(at, entry, onlyFile); done {
			return location{}, err
		}
	}
	t, err := e.clone(at, base)
	if err == nil && !fs.ValidPath(dir) {
		err = fmt.Errorf("%s: %w", dir, errOutside)
	}
	if err != nil {
		return location{}, err
	}
	*entry = e.grant(at, path.Join(t.mount, dir))
	return location{t, dir}, nil
}

// tryAsFile downloads *entry and replaces it with the file's path in the buildFS. done is false if the caller
// should try the URL as a repository instead.
func (e *expander) tryAsFile(at location, entry *string, onlyFile bool) (done bool, err error) {
	name := urlPath(*entry)
	data, err := e.download(at, *entry)
	if err != nil {
		return onlyFile || errors.Is(err, fetch.ErrTemporary), err
	}
	if _, malformed := manifest.Parse(name, data); malformed != nil && !onlyFile {
		return false, nil
	}
	*entry, err = e.add(at, path.Base(name), data)
	return true, err
}

// parseRemoteBase splits a kustomize git URL into the repository with its revision, and the folder.
func parseRemoteBase(entry string) (base remoteBase, dir string, ok bool) {
	address, query, _ := strings.Cut(strings.TrimPrefix(entry, "git::"), "?")
	parameters, _ := url.ParseQuery(query) // kustomize ignores a malformed query too
	m := gitURL.FindStringSubmatch(address)
	if m == nil {
		return base, "", false
	}
	host := m[1]
	if strings.HasPrefix(strings.ToLower(host), "github.com") {
		host = "https://github.com/"
	} else if !strings.Contains(host, "://") {
		host = host[:len(host)-1] + ":"
	}
	for _, form := range repositoryPatterns {
		if parts := form.FindStringSubmatch(m[2]); parts != nil {
			return remoteBase{host + parts[1], cmp.Or(parameters.Get("ref"), parameters.Get("version"))}, path.Clean(strings.TrimLeft(parts[2], "/")), true
		}
	}
	return base, "", false
}

// clone fetches a remote repository and mounts it in the buildFS. SOPS-encrypted files in it stay encrypted,
// because the add-on's decryption keys are meant only for the add-on's own repository.
func (e *expander) clone(at location, base remoteBase) (*tree, error) {
	if t, ok := e.repositories[base]; ok {
		return t, nil
	}
	if len(e.repositories) == maxRepositories {
		return nil, fmt.Errorf("the build has more than %d remote repositories", maxRepositories)
	}
	files, err := e.Remote.Repository(at.ctx, base.url, base.revision)
	if err != nil {
		return nil, err
	}
	t := newTree(at.ctx, files)
	t.mount, t.usage = remoteMount+"/git"+strconv.Itoa(len(e.repositories)), at.usage
	e.repositories[base], e.fsys.trees = t, append(e.fsys.trees, t)
	return t, nil
}

// downloadFiles downloads the single files, such as patches, that k refers to by URL. It replaces each URL in k
// with the file's path in the buildFS.
func (e *expander) downloadFiles(at location, k *types.Kustomization) error {
	for _, field := range fileFields(k) {
		key, address := "", *field
		if name, rest, keyed := strings.Cut(address, "="); keyed && !isURL(address) {
			key, address = name+"=", rest
		}
		if e.Remote == nil || !isURL(address) {
			continue
		}
		data, err := e.download(at, address)
		if err == nil {
			address, err = e.add(at, path.Base(urlPath(address)), data)
		}
		if err != nil {
			return err
		}
		*field = key + address
	}
	return nil
}

func (e *expander) download(at location, address string) ([]byte, error) {
	return e.Remote.File(at.ctx, address, maxBytes)
}

//nolint:staticcheck // repositories still use the deprecated fields
func fileFields(k *types.Kustomization) []*string {
	lists := [][]string{k.Crds, k.Configurations}
	for _, g := range k.ConfigMapGenerator {
		lists = append(lists, g.FileSources, g.EnvSources)
	}
	for _, g := range k.SecretGenerator {
		lists = append(lists, g.FileSources, g.EnvSources)
	}
	var fields []*string
	for _, list := range lists {
		for i := range list {
			fields = append(fields, &list[i])
		}
	}
	for _, list := range [][]types.Patch{k.Patches, k.PatchesJson6902} {
		for i := range list {
			fields = append(fields, &list[i].Path)
		}
	}
	for i := range k.PatchesStrategicMerge {
		fields = append(fields, (*string)(&k.PatchesStrategicMerge[i]))
	}
	for i := range k.Replacements {
		fields = append(fields, &k.Replacements[i].Path)
	}
	return fields
}

// urlPath returns a URL without its query and fragment.
func urlPath(address string) string {
	address, _, _ = strings.Cut(address, "#")
	address, _, _ = strings.Cut(address, "?")
	return address
}
