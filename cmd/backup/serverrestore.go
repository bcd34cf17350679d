package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/text"
)

const (
	flagOverwrite = "overwrite-newer"
	flagFilesOnly = "files-only"
	notifySetting = "--notify="
)

// filePlan is the difference between the files of a backup and those of a state directory.
type filePlan struct {
	stateDir string
	// write are the files that are missing, older, or as the first start generated them.
	write, newer []stateFile
	warnings     []string
}

// restoreFilesOnly writes the files of a backup without a running server, for one that cannot start because its flags
// name some of them, such as a TLS certificate.
func (o *restoreOptions) restoreFilesOnly(cmd *cobra.Command, backup string) error {
	if _, running := cli.ServerIn(o.stateDir); running || o.stateDir == "" {
		return errors.New("--" + flagFilesOnly + " requires the --state-dir of a stopped server; for a running one, omit it")
	}

	f, err := o.read(backup)
	if err != nil {
		return err
	}

	if f.Server == nil {
		return fmt.Errorf("%s has no files: it is the backup of a cluster, or of version 0.5.0", backup)
	}

	// Creating the directory would hide a typo, and root would create it with the wrong owner.
	dir, err := filepath.Abs(o.stateDir)
	if _, statErr := os.Stat(dir); err != nil || statErr != nil {
		return fmt.Errorf("%w; create the state directory as the server's user", cmp.Or(err, statErr))
	}

	// The flags of a stopped server are unknown. The restore of the objects compares them.
	files, err := newFilePlan(o.filesToRestore(f.Server), cli.LocalServer{StateDir: dir, Settings: f.Server.Settings})
	if err != nil {
		return err
	}

	printLine(cmd, "Restoring the files of %s, a backup from %s:", backup, f.Created.Format(time.RFC3339))
	files.announce(cmd)

	if proceed, err := o.confirm(cmd, "Continue?"); !proceed {
		return err
	}

	if err := o.applyFiles(cmd, files); err != nil {
		return err
	}

	arguments := text.ShellWord(backup)
	if o.newInstances {
		arguments += " --" + flagNewInstances
	}

	printLine(cmd, "The files are in place. Start the server, and restore the rest with: fairlead restore %s", arguments)

	return nil
}

// planFiles returns an empty plan if there is no file to restore, or no server to restore it to.
func (o *restoreOptions) planFiles(f *file) (*filePlan, error) {
	if f.Server == nil || f.only != nil {
		return &filePlan{}, nil
	}
	server, err := o.localServer()
	if err != nil || server.StateDir == "" {
		return &filePlan{warnings: []string{"the target is not a fairlead server on this machine, so these files are not restored: " + names(f.Server.Files)}}, err
	}

	return newFilePlan(o.filesToRestore(f.Server), server)
}

// filesToRestore omits the tokens and the CA from a copy, because the original may keep running.
func (o *restoreOptions) filesToRestore(saved *serverState) *serverState {
	selected := *saved
	selected.Files = slices.DeleteFunc(slices.Clone(saved.Files), func(f stateFile) bool {
		return o.newInstances && slices.Contains([]string{"tokens.yaml", "gateway-ca.crt"}, fileGroup(f.Name))
	})

	return &selected
}

func newFilePlan(saved *serverState, server cli.LocalServer) (*filePlan, error) {
	root, err := os.OpenRoot(server.StateDir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	generated := readGenerated(root.FS())
	p := &filePlan{stateDir: server.StateDir}
	var different []stateFile
	newer := map[string]bool{}
	for _, f := range p.compareSettings(saved, server) {
		if data, err := root.ReadFile(f.Name); err == nil && bytes.Equal(data, f.Data) {
			continue
		}
		different = append(different, f)
		info, err := root.Lstat(f.Name)
		if err == nil && info.ModTime().After(f.Modified) && !info.ModTime().Equal(generated[f.Name]) && path.Dir(f.Name) != fileutil.StoreDir {
			newer[fileGroup(f.Name)] = true
		}
	}
	for _, f := range different {
		if newer[fileGroup(f.Name)] {
			p.newer = append(p.newer, f)
		} else {
			p.write = append(p.write, f)
		}
	}
	return p, nil
}

// readGenerated returns the content of cli.GeneratedFile. Without it, the initial files count as the owner's.
func readGenerated(stateDir fs.FS) (generated map[string]time.Time) {
	if data, err := fs.ReadFile(stateDir, cli.GeneratedFile); err == nil {
		_ = json.Unmarshal(data, &generated)
	}

	return generated
}

// fileGroup returns the same name for files that work only together.
func fileGroup(name string) string {
	name = strings.TrimPrefix(name, fileutil.StoreDir+"/")
	return cmp.Or(map[string]string{"operator.token": "tokens.yaml", "gateway-ca.key": "gateway-ca.crt"}[name], name)
}

// compareSettings warns of what the backup cannot restore. It returns the saved files, and one for --notify.
func (p *filePlan) compareSettings(saved *serverState, server cli.LocalServer) []stateFile {
	files := slices.Clone(saved.Files)
	notifies := slices.ContainsFunc(server.Settings, func(s string) bool { return strings.HasPrefix(s, notifySetting) })
	var missing []string
	for _, setting := range saved.Settings {
		if receivers, ok := strings.CutPrefix(setting, notifySetting); ok && !notifies {
			files = slices.DeleteFunc(files, func(f stateFile) bool { return f.Name == cli.ReceiversFile })
			files = append(files, stateFile{Name: cli.ReceiversFile, Data: []byte(receivers + "\n")})
		} else if !slices.Contains(server.Settings, setting) {
			missing = append(missing, setting)
		}
	}
	if len(missing) > 0 {
		p.warnings = append(p.warnings, "the saved server had flags or variables that this one lacks; under systemd, set them in /etc/default/fairlead: "+strings.Join(missing, " "))
	}
	if len(saved.Omitted) > 0 {
		p.warnings = append(p.warnings, "the backup does not hold these files; copy them yourself: "+strings.Join(abridge(saved.Omitted, maxConflicts), ", "))
	}
	if saved.StateDir != server.StateDir {
		p.warnings = append(p.warnings, fmt.Sprintf("the state directory was %s, and is now %s; correct the paths in providers.yaml", saved.StateDir, server.StateDir))
	}
	return files
}

func (p *filePlan) announce(cmd *cobra.Command) {
	if list := names(p.write); list != "" {
		printLine(cmd, "  write    in %s: %s", p.stateDir, list)
	}
	if len(p.newer) > 0 {
		printLine(cmd, "  newer    than the backup, and overwritten only if you agree or pass --%s: %s", flagOverwrite, names(p.newer))
	}
	for _, warning := range p.warnings {
		cmd.PrintErrln("warning:", warning)
	}
}

// applyFiles writes the files of a plan. --yes does not cover newer files, because an earlier tokens file brings
// revoked tokens back.
func (o *restoreOptions) applyFiles(cmd *cobra.Command, p *filePlan) error {
	if len(p.newer) > 0 && (o.overwrite || !o.yes && ask(cmd, "Overwrite the newer "+names(p.newer)+"?")) {
		p.write = append(p.write, p.newer...)
	} else if len(p.newer) > 0 {
		printLine(cmd, "Retained the newer %s.", names(p.newer))
	}
	if err := cmd.Context().Err(); err != nil || names(p.write) == "" {
		return err
	}
	if err := writeFiles(p.stateDir, p.write); err != nil {
		return fmt.Errorf("%w; run the command again to continue", err)
	}

	return nil
}

// restoreFiles writes the files, and waits until the API accepts the operator token among them.
func (o *restoreOptions) restoreFiles(cmd *cobra.Command, p *filePlan) error {
	if err := o.applyFiles(cmd, p); err != nil || names(p.write) == "" {
		return err
	}

	printLine(cmd, "Restored %s. Restart the server when this command ends, so that the receivers take effect.", names(p.write))
	// An unusable API does not stop the restore of the objects. The steps that need it report it.
	_ = wait.PollUntilContextTimeout(cmd.Context(), fileutil.ReloadInterval/4, 5*fileutil.ReloadInterval, true, func(context.Context) (bool, error) {
		return nil == o.withAPI(cmd, func(ctx context.Context, api *apiclient.Client) error {
			_, err := api.Proxies(ctx)
			return err
		}), nil
	})
	return nil
}

// writeFiles replaces each file atomically. The files are private to the owner of stateDir, even if root writes them.
func writeFiles(stateDir string, files []stateFile) error {
	root, err := os.OpenRoot(stateDir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	info, err := root.Stat(".")
	if err != nil {
		return err
	}
	for _, f := range files {
		temporary := path.Join(path.Dir(f.Name), ".restoring")
		err := errors.Join(root.MkdirAll(path.Dir(f.Name), 0o700), root.RemoveAll(temporary), writeSynced(root, temporary, f.Data))
		if owner, ok := info.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 {
			for name := temporary; name != "." && err == nil; name = path.Dir(name) {
				err = root.Lchown(name, int(owner.Uid), int(owner.Gid))
			}
		}
		if err = cmp.Or(err, root.Chtimes(temporary, time.Time{}, f.Modified)); err == nil {
			err = root.Rename(temporary, f.Name)
		}
		if err != nil {
			return fmt.Errorf("restore %s in %s: %w", f.Name, stateDir, err)
		}
	}
	return nil
}

func writeSynced(root *os.Root, name string, data []byte) error {
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close())
}
