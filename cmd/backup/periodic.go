package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/kube"
)

func checkNotRestoring(ctx context.Context, c client.Reader) error {
	_, takeover, err := kube.ClusterID(ctx, c)
	if err == nil && takeover.ClusterID != "" && takeover.Finished.IsZero() {
		return cli.ErrRestoring
	}
	return err
}

// protectEarlier runs before f is written to path as a periodic backup. It refuses f, or takes the latest backup out
// of the rotation, if f would otherwise displace something that the owner did not delete, or may want back.
func (f *file) protectEarlier(path string) error {
	name, latest, err := latestDaily(filepath.Dir(path))
	if err != nil {
		return err
	}

	sameCluster := latest != nil && latest.ClusterID == f.ClusterID
	emptied := latest != nil && !latest.empty() && f.empty()

	switch {
	case emptied && sameCluster:
		// The owner deleted the last pool. Tokens and limits still change, so the backups go on.
		aside := cli.EmptiedPrefix + f.Created.Format("2006-01-02T150405Z") + ".backup"
		return os.Rename(name, filepath.Join(filepath.Dir(path), aside))
	case emptied:
		// A new etcd has a new cluster ID.
		return fmt.Errorf("%w; restore %s, or move the backups away to start afresh", cli.ErrStateLost, name)
	case sameCluster:
		return nil
	case f.unconfigured():
		// This may be the replacement of a lost server. A copy of its backup would overwrite the one that it needs.
		return cli.ErrStateEmpty
	case latest != nil:
		return os.Rename(name, strings.TrimSuffix(name, ".backup")+"-"+latest.id+".backup")
	}

	return nil
}

// latestDaily returns the newest daily backup in dir that holds objects or files, or nil if there is none.
func latestDaily(dir string) (name string, latest *file, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range slices.Backward(entries) {
		if daily, _ := filepath.Match("fairlead-????-??-??.backup", e.Name()); !daily {
			continue
		}

		name = filepath.Join(dir, e.Name())
		if f, err := (&restoreOptions{maxSize: defaultMaxSize}).read(name); err == nil && (!f.empty() || f.Server != nil) {
			return name, f, nil
		}
	}

	return "", nil, err
}

// unconfigured reports whether the server has no objects, and its files are as its first start generated them.
func (f *file) unconfigured() bool {
	if len(f.Objects) > 0 || f.Server == nil {
		return len(f.Objects) == 0
	}

	// A file that the first start did not generate, such as a TLS certificate, may precede a restore.
	generated := readGenerated(os.DirFS(f.Server.StateDir))
	changed := func(saved stateFile) bool {
		created, ok := generated[saved.Name]
		return ok && !created.Equal(saved.Modified)
	}

	return len(generated) > 0 && !slices.ContainsFunc(f.Server.Files, changed)
}

func (f *file) empty() bool {
	return !slices.ContainsFunc(f.Objects, func(o *object) bool { return slices.Contains(ownKinds, o.GroupVersionKind()) })
}
