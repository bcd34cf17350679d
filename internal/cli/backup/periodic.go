package backup

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/api/kube"
	"example.com/fairlead/internal/pkg/localserver"
)

func checkNotRestoring(ctx context.Context, c client.Reader) error {
	_, takeover, err := kube.ClusterID(ctx, c)
	if err == nil && takeover.ClusterID != "" && takeover.Finished.IsZero() {
		return localserver.ErrRestoring
	}
	return err
}

// protectEarlier runs before f is written to path as a periodic backup. It refuses an empty f. And if the latest
// backup there is of another cluster, as when a pool was imported into an emptied installation, it takes that backup
// out of the rotation.
func (f *file) protectEarlier(path string) error {
	if f.empty() {
		return localserver.ErrEmpty
	}
	dir := filepath.Dir(path)
	entries, err := os.ReadDir(dir)
	for _, e := range slices.Backward(entries) {
		if daily, _ := filepath.Match("fairlead-????-??-??.backup", e.Name()); !daily {
			continue
		}
		name := filepath.Join(dir, e.Name())
		earlier, err := (&restoreOptions{maxSize: defaultMaxSize}).read(name)
		if err != nil || earlier.empty() {
			continue // it is not worth protecting
		}
		if earlier.ClusterID == f.ClusterID {
			return nil
		}
		return os.Rename(name, strings.TrimSuffix(name, ".backup")+"-"+earlier.id+".backup")
	}
	return err
}

func (f *file) empty() bool {
	return !slices.ContainsFunc(f.Objects, func(o *object) bool { return slices.Contains(ownKinds, o.GroupVersionKind()) })
}
