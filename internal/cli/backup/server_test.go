package backup

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/localserver"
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
	state, err := readServer(localserver.Server{StateDir: dir, Files: []string{"/etc/key.pem"}})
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
	putFiles(t, dir, later, string(generated), localserver.GeneratedFile)

	p, err := newFilePlan(saved, localserver.Server{StateDir: dir, Settings: []string{"--same=1"}})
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

func TestBackupCannotNameOtherFiles(t *testing.T) {
	for _, name := range []string{"../x", "/etc/x", "a/../bin/etcd", "bin/etcd", "kubeconfig", ""} {
		if err := (&serverState{Files: []stateFile{{Name: name}}}).validate(); err == nil {
			t.Errorf("the name %q is accepted", name)
		}
	}
}

func TestPeriodicBackupDisplacesNoBetterOne(t *testing.T) {
	pool := &object{}
	pool.SetGroupVersionKind(kindPool)
	pool.SetName("vendor")
	of := func(cluster string, objects ...*object) *file {
		return &file{header: header{formatName, formatVersion}, ClusterID: cluster, Objects: objects}
	}
	dir := t.TempDir()
	yesterday, today := filepath.Join(dir, "fairlead-2026-03-04.backup"), filepath.Join(dir, "fairlead-2026-03-05.backup")
	// Version 0.5.0 wrote empty backups.
	if err := errors.Join(of("old", pool).write(yesterday, nil), of("new").write(today, nil)); err != nil {
		t.Fatal(err)
	}
	if err := of("new").protectEarlier(today); !errors.Is(err, localserver.ErrEmpty) {
		t.Errorf("an empty backup: error = %v, want ErrEmpty", err)
	}
	for want, cluster := range []string{"old", "new"} {
		err := of(cluster, pool).protectEarlier(today)
		if aside, _ := filepath.Glob(filepath.Join(dir, "fairlead-2026-03-04-*.backup")); err != nil || len(aside) != want {
			t.Errorf("a backup of cluster %s: error = %v, set aside = %v; want %d", cluster, err, aside, want)
		}
	}
}
