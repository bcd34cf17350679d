package contexts

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"sigs.k8s.io/yaml"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/fileutil"
)

// Stored is a context that `fairlead context add` has stored. It holds no secret, and its paths are absolute.
type Stored struct {
	URL       string `json:"apiURL"`
	TokenFile string `json:"tokenFile"`
	CAFile    string `json:"caFile,omitempty"`
	// AllowPlaintext permits sending the token to a public address without TLS.
	AllowPlaintext bool `json:"allowPlaintext,omitempty"`
}

// Store is the content of the user's contexts.yaml.
type Store struct {
	Contexts map[string]Stored `json:"contexts"`

	path string
}

// Load reads the user's stored contexts. A missing file has none.
func Load() (*Store, error) {
	// os.UserConfigDir ignores the variable on macOS. Without any directory, a kubeconfig's contexts must still work.
	dir := os.Getenv("XDG_CONFIG_HOME")
	if !filepath.IsAbs(dir) {
		dir, _ = os.UserConfigDir()
	}

	s := &Store{Contexts: map[string]Stored{}}
	if dir == "" {
		return s, nil
	}

	s.path = filepath.Join(dir, "fairlead", "contexts.yaml")
	if err := s.read(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w", s.path, err)
	}

	return s, nil
}

// Save validates the contexts, and replaces the file atomically.
func (s *Store) Save() error {
	if s.path == "" {
		return errors.New("cannot store contexts; set $XDG_CONFIG_HOME or $HOME")
	}

	data, err := yaml.Marshal(s)
	if err := errors.Join(err, s.check(), os.MkdirAll(filepath.Dir(s.path), 0o700)); err != nil {
		return err
	}

	return fileutil.WriteAtomic(s.path, data, 0o600)
}

func (s *Store) read() error {
	data, err := os.ReadFile(s.path)
	if err != nil {
		return err
	}

	if err := fileutil.ConfigYAML.Check(data); err != nil {
		return err
	}

	if err := yaml.UnmarshalStrict(data, s); err != nil {
		return fileutil.ExplainYAMLError(data, err)
	}

	if s.Contexts == nil { // someone has deleted the last entry by hand
		s.Contexts = map[string]Stored{}
	}

	return errors.Join(fileutil.RequireSingleDocument(data), s.check())
}

func (s *Store) check() error {
	for name, c := range s.Contexts {
		_, badURL := client.New(client.Options{URL: c.URL})
		hasRelativeCA := c.CAFile != "" && !filepath.IsAbs(c.CAFile)

		switch {
		case name == "" || strings.ContainsAny(name, wildcards+", \t\n"):
			return fmt.Errorf("context %q: a name cannot be empty, or contain a space, a comma or one of %s", name, wildcards)
		case badURL != nil:
			return fmt.Errorf("context %s: %w", name, badURL)
		case !filepath.IsAbs(c.TokenFile), hasRelativeCA:
			return fmt.Errorf("context %s: tokenFile and any caFile must be absolute paths", name)
		}
	}

	return nil
}
