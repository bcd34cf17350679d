// Package checkout reads the add-on definitions at the tip of a GitSync's branch.
package checkout

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/kube/unreadable"
)

// UninstallTrailer is the commit message trailer that asks for an add-on's objects to be deleted
// along with its definition. Its value is the add-on's name.
const UninstallTrailer = "Fairlead-Uninstall"

// UninstallMark returns the form of the trailer for the subject of a commit, or the title of a pull request.
func UninstallMark(name string) string { return "[" + UninstallTrailer + ": " + name + "]" }

// cachedGuesses is the maximum number of guesses that are cached between polls. A guess records whether a file's
// content looks like an add-on definition.
const cachedGuesses = 100_000

// cachedSyncs is the maximum number of GitSyncs whose parsed definitions are cached between polls.
const cachedSyncs = 256

// ordinaryDefinition is the length in bytes up to which a definition does not count toward the size of all of them, so
// that large files cannot crowd out ordinary ones.
const ordinaryDefinition = 8 << 10

var nameLine = regexp.MustCompile(`(?m)^\x{feff}?name:[^\n\w]*([a-z0-9-]+)`)

// Source opens the repositories of GitSyncs.
type Source struct {
	Git *git.Reader
	// Secrets reads credentials from Namespace.
	Secrets   client.Reader
	Namespace string
	// BaseURL is the URL prefix for repositories that are written as owner/name.
	BaseURL string

	once    sync.Once
	guesses *lru.Cache
	// parsed has the parsedFiles of each GitSync's last read, by name. A cache of files would also retain their earlier
	// versions, of which one can take 100 MB.
	parsed *lru.Cache
}

// Checkout is the content of a branch at one commit.
type Checkout struct {
	git.Tip
	Layout
	Repo *git.Repo
	FS   fs.FS
	// FolderMissing is true if the commit lacks the definitions folder.
	FolderMissing bool
	// Files are the definition files, in the order of fs.WalkDir. Those that select only other clusters are in Unselected.
	Files, Unselected []File
	// Unread lists the definition files in or below the folder that are skipped because of their path, such as a
	// file in a subfolder when Recursive is false. See Layout.Excludes.
	Unread []Unread

	guesses *lru.Cache
	// parsed has the files of this read, and earlier those of the GitSync's previous one.
	parsed, earlier parsedFiles
	// byPath and byName hold indexes into Files.
	byPath map[string]int
	byName map[string][]int
	// budget is shared by all definitions, which are in memory together.
	budget *fileutil.YAMLBudget
}

// File is a definition file.
type File struct {
	Path string
	Text []byte
	// Name is the add-on's name. For an invalid file it is a best guess.
	Name string
	// Definition is only meaningful if Err is nil.
	Definition *definition.Definition
	Err        error
	// Template is the file before it is resolved for a cluster. It is nil after a syntax error.
	Template *definition.Template
}

// LayoutOf returns where a GitSync reads definitions from.
func LayoutOf(g *addons.GitSync) Layout {
	return Layout{Folder: g.Folder(), Recursive: g.Spec.Recursive, Scope: ScopeOf(g)}
}

// Read parses the definitions of a layout, as a GitSync would. The result has no Repo.
func Read(files fs.FS, layout Layout) (*Checkout, error) {
	c := &Checkout{Layout: layout, FS: files, guesses: lru.New(cachedGuesses)}
	return c.read()
}

// OpenRepository returns the repository of a GitSync, without fetching from it.
func (s *Source) OpenRepository(ctx context.Context, g *addons.GitSync) (*git.Repo, error) {
	if err := unreadable.Err(g); err != nil {
		return nil, fmt.Errorf("read GitSync %s: %w", g.Name, err)
	}

	access, err := s.access(ctx, g.Spec.CredentialsSecretRef)
	if err != nil {
		return nil, fmt.Errorf("credentialsSecretRef %s/%s: %w", s.Namespace, g.Spec.CredentialsSecretRef.Name, err)
	}
	return s.Git.Open(ctx, giturl.Expand(g.Spec.Repo, s.BaseURL), access)
}

// Open fetches the current tip and parses its definitions.
func (s *Source) Open(ctx context.Context, g *addons.GitSync) (*Checkout, error) {
	repo, err := s.OpenRepository(ctx, g)
	if err != nil {
		return nil, err
	}

	s.once.Do(func() { s.guesses, s.parsed = lru.New(cachedGuesses), lru.New(cachedSyncs) })

	c := &Checkout{Layout: LayoutOf(g), Repo: repo, guesses: s.guesses}
	if c.Tip, err = c.Repo.Tip(ctx, g.Spec.Branch); err != nil {
		return nil, err
	}
	if c.FS, err = c.Repo.Files(ctx, c.Commit); err != nil {
		return nil, err
	}

	cached, _ := s.parsed.Get(g.Name)
	c.earlier, _ = cached.(parsedFiles)

	// Concurrent reads share the map, so it is cached only once it is complete.
	defer func() { s.parsed.Add(g.Name, c.parsed) }()

	return c.read()
}

// Definitions returns the definition files for all clusters.
func (c *Checkout) Definitions() []File { return slices.Concat(c.Files, c.Unselected) }

// Find returns the file that defines the named add-on, or nil. The parameter current is the path of the file that
// the Addon was last synced from. That file is preferred, unless it is valid and defines a different add-on.
// Otherwise Find returns the first valid file that defines the add-on, or else the first invalid one.
func (c *Checkout) Find(name, current string) *File {
	if i, ok := c.byPath[current]; ok && (c.Files[i].Name == name || c.Files[i].Err != nil) {
		return &c.Files[i]
	}
	var found *File
	for _, i := range c.byName[name] {
		if f := &c.Files[i]; found == nil || found.Err != nil && f.Err == nil {
			found = f
		}
	}
	return found
}

func (s *Source) access(ctx context.Context, ref *addons.SecretRef) (git.Access, error) {
	if ref == nil {
		return git.Access{}, nil
	}
	var secret corev1.Secret
	if err := s.Secrets.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: ref.Name}, &secret); err != nil {
		return git.Access{}, err
	}
	return git.AccessFromSecret(secret.Data)
}

// read finds the definitions, and resolves them for the layout's cluster.
func (c *Checkout) read() (*Checkout, error) {
	if err := c.find(); err != nil {
		return c, err
	}

	// A repository may have an unrelated file of that name, so it is read only if a definition needs it.
	if !slices.ContainsFunc(c.Files, func(f File) bool { return f.NeedsCluster() }) {
		return c, nil
	}

	all := c.Clusters(c.FS)

	return c.Resolved(all, c.Cluster, func(f *File) File { return f.In(all, c.Cluster) }), nil
}

func (c *Checkout) find() error {
	c.byPath, c.byName = map[string]int{}, map[string][]int{}
	c.parsed = parsedFiles{}
	c.budget = fileutil.DefinitionsYAML.BudgetBeyond(ordinaryDefinition)

	_, err := fs.ReadDir(c.FS, c.Folder)
	if c.FolderMissing = errors.Is(err, fs.ErrNotExist); c.FolderMissing {
		return nil
	} else if err != nil {
		return err
	}
	return c.walk(c.Folder, func(file string, e fs.DirEntry) error {
		reason := c.Excludes(file)
		if reason == "" && path.Dir(file) == c.Folder && file != c.ClustersFile {
			return c.add(file, e)
		}
		if !dataFile.MatchString(e.Name()) {
			return nil
		}
		// The file is in a subfolder, has the clusters file's path, or its path is excluded (reason is set). Such a file
		// is often a manifest or a values file, so ignore it unless its content resembles a definition.
		switch name, err := c.definedBy(file, e); {
		case name == "":
			return err
		case reason != "":
			c.Unread = append(c.Unread, Unread{file, name, reason})
			return nil
		}
		return c.add(file, e)
	})
}

// version identifies the content of a file in git.
type version struct {
	path string
	mode fs.FileMode
	id   git.ObjectID
}

type parsedFiles map[version]cachedFile

// cachedFile is a file that has been measured. It is parsed once it fits into the budgets of a commit.
type cachedFile struct {
	File

	measured fileutil.CheckedYAML
	isParsed bool
}

func (c *Checkout) add(file string, e fs.DirEntry) error {
	info, err := e.Info()
	if err != nil {
		return err
	}
	id, inGit := info.Sys().(git.ObjectID)
	key := version{file, e.Type(), id}

	f, ok := c.earlier[key]
	if !ok {
		f.File = File{Path: file, Name: strings.TrimSuffix(e.Name(), path.Ext(file))}
		// A dangling symbolic link in a working copy cannot be read. That error is ignored, because parse rejects
		// links anyway.
		if f.Text, err = fs.ReadFile(c.FS, file); err != nil && e.Type().IsRegular() {
			return err
		}

		f.measured = fileutil.ConfigYAML.Read(f.Text)
	}

	// parse reports a file that exceeds the limit alone.
	refusal := c.budget.Charge(f.measured).Err
	fits := refusal == nil || f.measured.Err != nil

	if fits && !f.isParsed {
		f.parse(e.Type())
		f.isParsed = true
	}

	if inGit {
		c.parsed[key] = f
	}

	if !fits {
		f.File = File{Path: file, Text: f.Text, Name: f.Name, Err: fmt.Errorf("%s: %w", file, refusal)}
		f.guessName()
	}

	c.include(f.clone())

	return nil
}

func (c *Checkout) include(f File) {
	if errors.Is(f.Err, definition.ErrNotSelected) {
		c.Unselected = append(c.Unselected, f)
		return
	}

	c.byPath[f.Path] = len(c.Files)
	c.byName[f.Name] = append(c.byName[f.Name], len(c.Files))
	c.Files = append(c.Files, f)
}

// clone returns a copy that the caller may modify without changing the cache.
func (f *File) clone() File {
	out := *f
	out.Text = slices.Clone(f.Text)
	if f.Definition != nil {
		out.Definition = &definition.Definition{Name: f.Definition.Name, Spec: *f.Definition.Spec.DeepCopy()}
	}
	return out
}

func (f *File) parse(mode fs.FileMode) {
	if !mode.IsRegular() {
		f.Err = fmt.Errorf("%s: symbolic links are not followed", f.Path)
		return
	}

	f.Template, f.Err = parseTemplate(f.Path, f.Text)
	if f.Err == nil {
		f.Definition, f.Err = f.Template.Resolve(nil, "", nil)
	}

	if f.Err == nil || f.NeedsCluster() && f.Template.Name != "" {
		f.Name = f.Template.Name
	} else {
		f.guessName()
	}
}

func (f *File) guessName() {
	if m := nameLine.FindSubmatch(f.Text); m != nil {
		f.Name = string(m[1])
	}
}
