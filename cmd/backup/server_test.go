package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/cmd/cli"
)

var savedAt = time.Date(2026, 3, 5, 12, 0, 0, 0, time.UTC)

func putFiles(t *testing.T, dir string, modified time.Time, text string, names ...string) {
	t.Helper()
	var files []stateFile
	for _, name := range names {
		files = append(files, stateFile{name, modified, []byte(text)})
	}
	if err := writeFiles(dir, files); err != nil {
		t.Fatal(err)
	}
}

func TestServerBackupHoldsTheConfigurationAndNamesTheRest(t *testing.T) {
	dir, outside := t.TempDir(), t.TempDir()
	putFiles(t, dir, savedAt, "x", ".aws/credentials", "aws-credentials", "etcd-notes", "own/.identity", "last-valid/tokens.yaml",
		"own/proxy-1/record", "etcd/member/db", "etcd.damaged/db", "pki/ca.key", "leases.db", "kubeconfig", "access.log.1", "move.backup", "last-valid/%2Fetc%2Fkey.pem")
	putFiles(t, dir, savedAt, "# keyFile: /unused\n- {tokenFile: /etc/hetzner.token, credentialsFile: "+dir+"/aws-credentials}", "providers.yaml")
	putFiles(t, dir, savedAt, string(make([]byte, maxFileSize+1)), "large")
	putFiles(t, outside, savedAt, "x", "secret")
	if err := os.Symlink(filepath.Join(outside, "secret"), filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}

	state, err := readServer(cli.LocalServer{StateDir: dir, Files: []string{"/etc/key.pem"}})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := names(state.Files), ".aws/credentials, aws-credentials, etcd-notes, own/.identity, providers.yaml"; got != want || len(state.Files) != 6 {
		t.Errorf("%d files: %s; want one last valid version and %s", len(state.Files), got, want)
	}
	omitted := map[string]bool{}
	for _, file := range state.Omitted {
		omitted[file] = true
	}
	if diff := cmp.Diff(map[string]bool{"/etc/hetzner.token": true, "/etc/key.pem": true, dir + "/large": true, dir + "/link": true}, omitted); diff != "" {
		t.Errorf("omitted (-want +got):\n%s", diff)
	}
}

func TestRestoreSetsNewerFilesApart(t *testing.T) {
	dir, later := t.TempDir(), savedAt.Add(time.Hour)
	saved := &serverState{StateDir: dir, Settings: []string{"--cooldown=2m", "--notify=pager", "--same=1"}}
	for _, name := range []string{"equal", "missing", "older", "edited", "gateway-ca.crt", "operator.token", "tokens.yaml", "last-valid/tokens.yaml"} {
		saved.Files = append(saved.Files, stateFile{name, savedAt, []byte("saved")})
	}
	putFiles(t, dir, later, "saved", "equal")
	putFiles(t, dir, savedAt.Add(-time.Hour), "live", "older")
	putFiles(t, dir, later, "live", "edited", "gateway-ca.crt", "operator.token")
	putFiles(t, dir, later.Add(time.Second), "live", "tokens.yaml")
	generated, err := json.Marshal(map[string]time.Time{"gateway-ca.crt": later, "operator.token": later, "tokens.yaml": later})
	if err != nil {
		t.Fatal(err)
	}
	putFiles(t, dir, later, string(generated), cli.GeneratedFile)

	p, err := newFilePlan(saved, cli.LocalServer{StateDir: dir, Settings: []string{"--same=1"}})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"missing, older, gateway-ca.crt, receivers",
		"edited, operator.token, tokens.yaml",
		"the saved server had flags or variables that this one lacks; under systemd, set them in /etc/default/fairlead: --cooldown=2m",
	}
	if diff := cmp.Diff(want, append([]string{names(p.write), names(p.newer)}, p.warnings...)); diff != "" || len(p.write) != 4 {
		t.Errorf("%d files to write; plan (-want +got):\n%s", len(p.write), diff)
	}
}

func TestACopyOfAServerGetsNeitherItsTokensNorItsCA(t *testing.T) {
	saved := &serverState{}
	for _, name := range []string{"gateway-ca.crt", "gateway-ca.key", "last-valid/tokens.yaml", "operator.token", "targets.yaml", "tokens.yaml"} {
		saved.Files = append(saved.Files, stateFile{Name: name})
	}

	for newInstances, want := range map[bool][]stateFile{true: {{Name: "targets.yaml"}}, false: saved.Files} {
		if diff := cmp.Diff(want, (&restoreOptions{newInstances: newInstances}).filesToRestore(saved).Files); diff != "" {
			t.Errorf("files with newInstances = %t (-want +got):\n%s", newInstances, diff)
		}
	}
}

func TestBackupCannotNameOtherFiles(t *testing.T) {
	for _, name := range []string{"../x", "/etc/x", "a/../bin/etcd", "bin/etcd", "kubeconfig", ""} {
		if err := (&serverState{Files: []stateFile{{Name: name}}}).validate(); err == nil {
			t.Errorf("the name %q is accepted", name)
		}
	}
}

func TestPeriodicBackupDisplacesNoBetterOne(t *testing.T) {
	const yesterday, today = "fairlead-2026-03-04.backup", "fairlead-2026-03-05.backup"

	pool := &object{}
	pool.SetGroupVersionKind(kindPool)
	pool.SetName("vendor")

	stateDir := t.TempDir()
	putFiles(t, stateDir, savedAt, `{"tokens.yaml": "2026-03-05T12:00:00Z"}`, cli.GeneratedFile)

	initial := &serverState{StateDir: stateDir, Files: []stateFile{{Name: "tokens.yaml", Modified: savedAt}, {Name: "fullchain.pem"}}}
	edited := &serverState{StateDir: stateDir, Files: []stateFile{{Name: "tokens.yaml", Modified: savedAt.Add(time.Minute)}}}
	of := func(cluster string, server *serverState, objects ...*object) *file {
		return &file{header: header{formatName, formatVersion}, Created: savedAt, ClusterID: cluster, Server: server, Objects: objects}
	}

	for _, tt := range []struct {
		name         string
		latest, next *file
		refusal      error
		// want is a pattern for the name of the latest backup afterwards.
		want string
	}{
		{"first start", nil, of("new", initial), cli.ErrStateEmpty, today},
		{"first token", nil, of("new", edited), nil, today},
		{"first pool", nil, of("new", initial, pool), nil, today},
		{"no change", of("old", edited, pool), of("old", edited, pool), nil, yesterday},
		{"last pool deleted", of("old", initial, pool), of("old", initial), nil, "before-emptied-2026-03-05T120000Z.backup"},
		{"still without a pool", of("old", initial), of("old", initial), nil, yesterday},
		{"etcd lost", of("old", edited, pool), of("new", edited), cli.ErrStateLost, yesterday},
		{"etcd lost and filled again", of("old", edited, pool), of("new", edited, pool), nil, "fairlead-2026-03-04-*.backup"},
		{"empty etcd lost", of("old", edited), of("new", edited), nil, "fairlead-2026-03-04-*.backup"},
		{"empty etcd and files lost", of("old", edited), of("new", initial), cli.ErrStateEmpty, yesterday},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()

			// Version 0.5.0 wrote backups with neither objects nor files, which must not hide an earlier one.
			err := of("new", nil).write(filepath.Join(dir, today), nil)
			if tt.latest != nil {
				err = errors.Join(err, tt.latest.write(filepath.Join(dir, yesterday), nil))
			}

			if err != nil {
				t.Fatal(err)
			}

			if err := tt.next.protectEarlier(filepath.Join(dir, today)); !errors.Is(err, tt.refusal) {
				t.Errorf("error = %v, want %v", err, tt.refusal)
			}

			if found, _ := filepath.Glob(filepath.Join(dir, tt.want)); len(found) != 1 {
				t.Errorf("files named %s = %v, want one", tt.want, found)
			}
		})
	}
}

func TestFilesOnlyRestoresIntoAStoppedServer(t *testing.T) {
	dir := t.TempDir()
	putFiles(t, dir, savedAt, "newer", "tokens.yaml")

	running := t.TempDir()
	putFiles(t, running, savedAt, fmt.Sprintf(`{"pid": %d}`, os.Getpid()), "server.json")

	save := func(server *serverState) string {
		name := filepath.Join(t.TempDir(), "backup")
		if err := (&file{header: header{formatName, formatVersion}, ClusterID: "old", Server: server}).write(name, nil); err != nil {
			t.Fatal(err)
		}

		return name
	}
	backup := save(&serverState{StateDir: dir, Files: []stateFile{{Name: "fullchain.pem", Data: []byte("saved")}, {Name: "tokens.yaml", Data: []byte("saved")}}})

	for _, step := range []struct {
		args []string
		// output is a part of the output or error, and files has the content of the certificate and the tokens.
		output, files string
	}{
		{[]string{backup}, "requires the --state-dir", " newer"},
		{[]string{backup, "--state-dir", running}, "of a stopped server", " newer"},
		{[]string{backup, "--state-dir", dir + "/typo"}, "create the state directory", " newer"},
		{[]string{save(nil), "--state-dir", dir}, "has no files", " newer"},
		{[]string{backup, "--state-dir", dir, "--only=usage"}, "none of the others", " newer"},
		{[]string{backup, "--state-dir", dir, "--dry-run"}, "nothing was written", " newer"},
		{[]string{backup, "--state-dir", dir}, "Retained the newer tokens.yaml", "saved newer"},
		{[]string{backup, "--state-dir", dir, "--overwrite-newer", "--new-instances"}, "backup --new-instances", "saved newer"},
		{[]string{backup, "--state-dir", dir, "--overwrite-newer"}, "Start the server", "saved saved"},
	} {
		var out strings.Builder
		cmd := RestoreCommand()
		cmd.SetArgs(append(step.args, "--files-only", "--yes"))
		cmd.SetOut(&out)
		cmd.SetErr(&out)
		cmd.SilenceUsage = true
		_ = cmd.ExecuteContext(t.Context()) // the command prints its error

		certificate, _ := os.ReadFile(filepath.Join(dir, "fullchain.pem"))
		tokens, _ := os.ReadFile(filepath.Join(dir, "tokens.yaml"))

		if got := string(certificate) + " " + string(tokens); got != step.files || !strings.Contains(out.String(), step.output) {
			t.Errorf("%v: files = %q, want %q and the output %q:\n%s", step.args, got, step.files, step.output, &out)
		}
	}
}
