package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/fileutil"
)

const (
	// maxFileSize and maxFilesSize keep a stray download or log in the state directory out of a backup.
	maxFileSize, maxFilesSize = 4 << 20, 32 << 20
	// identityFile marks the directory of a process provider. Its other files describe processes of this machine.
	identityFile = ".identity"
)

var (
	// notConfiguration matches the paths in a state directory that are data, logs, or valid only on this machine.
	notConfiguration = regexp.MustCompile(`^((etcd|temporal)(\.[a-z]+)?|addons|backups|bin|log|pki|run|lost\+found|\.cache|\.config/fairlead|\.kube/cache)(/|$)` +
		`|^(lock|kubeconfig|(servers?|versions|generated)\.json)$|^leases\.db|^` + fileutil.StoreDir + `/%2F|\.(backup|log)($|[.-])`)
	// fileSetting matches a setting such as tokenFile with an absolute path.
	fileSetting = regexp.MustCompile(`(?:File|kubeconfig)"?:\s*["']?(/[^\s"',}]+)`)
	yamlComment = regexp.MustCompile(`(?m)#.*$`)
)

// serverState is what a backup of `fairlead server` holds besides the objects.
type serverState struct {
	StateDir string      `json:"stateDir"`
	Files    []stateFile `json:"files"`
	// Settings are those of cli.LocalServer.
	Settings []string `json:"settings,omitempty"`
	// Omitted has the absolute paths of the files that the server may need, and that are not in Files.
	Omitted []string `json:"omitted,omitempty"`
}

type stateFile struct {
	// Name is relative to the state directory.
	Name     string    `json:"name"`
	Modified time.Time `json:"modified"`
	Data     []byte    `json:"data"`
}

// localServer returns the running server that the command addresses. Its StateDir is "" if there is none.
func (s *servers) localServer() (cli.LocalServer, error) {
	if s.stateDir != "" {
		server, ok := cli.ServerIn(s.stateDir)
		if !ok {
			return server, fmt.Errorf("no fairlead server runs in %s, or you may not read that directory", s.stateDir)
		}
		return server, nil
	}
	server, _ := cli.FindServer()
	own, ownErr := os.Stat(server.Kubeconfig)

	used, err := os.Stat(cmp.Or(cli.ServerKubeconfig(s.kubeconfig), os.Getenv("KUBECONFIG"))) // #nosec G703 -- the user's own kubeconfig
	if s.context != "" || ownErr != nil || err != nil || !os.SameFile(own, used) {
		server = cli.LocalServer{}
	}
	return server, nil
}

// collectServer returns nil unless the command addresses a server on this machine.
func (s *servers) collectServer() (*serverState, error) {
	server, err := s.localServer()
	if err != nil || server.StateDir == "" {
		return nil, err
	}
	return readServer(server)
}

func readServer(server cli.LocalServer) (*serverState, error) {
	// The command may run as root, so it must not follow a link out of a directory that the service can write.
	root, err := os.OpenRoot(server.StateDir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	state := &serverState{StateDir: server.StateDir, Settings: server.Settings}
	needed, remaining := slices.Clone(server.Files), int64(maxFilesSize)
	add := func(name string) {
		needed = append(needed, filepath.Join(server.StateDir, name))
		info, err := root.Stat(name)
		if err != nil || !info.Mode().IsRegular() || info.Size() > min(maxFileSize, remaining) {
			return
		}
		if data, err := root.ReadFile(name); err == nil {
			remaining -= info.Size()
			state.Files = append(state.Files, stateFile{name, info.ModTime(), data})
		}
	}
	err = fs.WalkDir(root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		_, identityErr := root.Stat(path.Join(name, identityFile))
		switch {
		case name == ".":
			return err
		case notConfiguration.MatchString(name):
		case !e.IsDir(), err != nil:
			add(name)
		case identityErr == nil:
			add(path.Join(name, identityFile))
		default:
			return nil
		}
		if e.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
	state.findOmitted(needed)
	return state, err
}

// findOmitted sets Omitted from the given paths, and from those that the YAML files name.
func (s *serverState) findOmitted(needed []string) {
	held := map[string]bool{}
	for _, f := range s.Files {
		held[filepath.Join(s.StateDir, f.Name)] = true
		if path.Ext(f.Name) == ".yaml" {
			for _, match := range fileSetting.FindAllSubmatch(yamlComment.ReplaceAll(f.Data, nil), -1) {
				needed = append(needed, filepath.Clean(string(match[1])))
			}
		}
	}
	slices.Sort(needed)
	s.Omitted = slices.DeleteFunc(slices.Compact(needed), func(file string) bool { return held[file] })
}

func (s *serverState) validate() error {
	if s != nil && slices.ContainsFunc(s.Files, func(f stateFile) bool { return !fs.ValidPath(f.Name) || notConfiguration.MatchString(f.Name) }) {
		return damaged(errors.New("it has a file that is not part of a server's configuration"))
	}
	return nil
}

// describe says what a backup holds and omits.
func (f *file) describe() string {
	const omitted = "\nIt does not include the add-ons' own objects or volumes, or Fairlead's Helm values."

	switch {
	case f.Server != nil:
		return f.Server.describe()
	case slices.ContainsFunc(f.Objects, func(o *object) bool { return f.isCredential(o) && componentOf(o) == componentTokens }):
		return "It includes the operator token, so protect it like an administrator's kubeconfig." + omitted
	}

	return "Namespace " + f.SystemNamespace + " has no generated tokens. If the chart is installed in another, pass --system-namespace." + omitted
}

func (s *serverState) describe() string {
	text := "It includes the operator token, and these files of " + s.StateDir + ": " + names(s.Files) + "."
	if len(s.Omitted) > 0 {
		text += "\nIt does not include " + strings.Join(abridge(s.Omitted, maxConflicts), ", ") + "."
	}
	return text
}

// names lists files without their last valid versions.
func names(files []stateFile) string {
	var all []string
	for _, f := range files {
		if path.Dir(f.Name) != fileutil.StoreDir {
			all = append(all, f.Name)
		}
	}
	return strings.Join(abridge(all, maxConflicts), ", ")
}
