//go:build verify

package git_test

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	osuser "os/user"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	certutil "k8s.io/client-go/util/cert"

	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/testutil"
)

func keyPair(t *testing.T, kind string) (file string, private, public []byte) {
	file = filepath.Join(t.TempDir(), "key")
	must(t, exec.Command("ssh-keygen", "-q", "-t", kind, "-N", "", "-f", file).Run())
	private, err := os.ReadFile(file)
	must(t, err)
	public, err = os.ReadFile(file + ".pub")
	must(t, err)
	return file, private, public
}

// serveSSH runs OpenSSH's sshd for each connection. Like real hosts, it has more host keys than
// known_hosts lists.
func serveSSH(t *testing.T, r *testutil.GitRepo) (string, secret) {
	if os.Geteuid() == 0 {
		must(t, os.MkdirAll("/run/sshd", 0o755))
	}
	program, err := exec.LookPath("sshd")
	if err != nil {
		program = "/usr/sbin/sshd" // an ordinary user's PATH lacks the directory
	}
	hostKey, _, hostPublic := keyPair(t, "ed25519")
	otherKey, _, _ := keyPair(t, "ecdsa")
	clientKey, identity, _ := keyPair(t, "ed25519")
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	home := t.TempDir()
	var running sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); running.Wait() })
	running.Go(func() {
		for conn, err := l.AcceptTCP(); err == nil; conn, err = l.AcceptTCP() {
			socket, _ := conn.File()
			sshd := exec.Command(program, "-i", "-f", "/dev/null", "-h", hostKey, "-h", otherKey,
				"-o", "AuthorizedKeysFile="+clientKey+".pub", "-o", "StrictModes=no", "-o", "SetEnv=HOME="+home)
			sshd.Stdin, sshd.Stdout = socket, socket
			if err := errors.Join(sshd.Start(), socket.Close(), conn.Close()); err != nil {
				t.Errorf("start sshd (Debian package openssh-server): %v", err)
			}
			running.Go(func() { _ = sshd.Wait() })
		}
	})
	me, err := osuser.Current()
	must(t, err)
	return fmt.Sprintf("ssh://%s@%s%s", me.Username, l.Addr(), r.Remote),
		secret{"identity": identity, "known_hosts": fmt.Appendf(nil, "[127.0.0.1]:%d %s", l.Addr().(*net.TCPAddr).Port, hostPublic)}
}

// serveMutualTLS requires a client certificate, and returns a Secret with Flux's key names.
func serveMutualTLS(t *testing.T, r *testutil.GitRepo) (string, secret) {
	cert, key, err := certutil.GenerateSelfSignedCertKey("client", nil, nil)
	must(t, err)
	s := httptest.NewUnstartedServer(r.Handler())
	s.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL, secret{"caFile": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), "tls.crt": cert, "tls.key": key}
}

func TestEveryTransportFetchesAndPushes(t *testing.T) {
	for name, serve := range map[string]func(*testing.T, *testutil.GitRepo) (string, secret){
		"local": func(_ *testing.T, r *testutil.GitRepo) (string, secret) {
			r.Git("-C", r.Remote, "gc", "-q")
			return r.Remote, nil
		},
		"ssh":                 serveSSH,
		"GitHub App":          serveGitHubApp("orgs/acme", secret{"githubAppInstallationID": []byte("2\n")}),
		"GitHub App by owner": serveGitHubApp("orgs/acme", secret{"githubAppInstallationOwner": []byte("acme")}),
		"client certificate":  serveMutualTLS,
		"token as Basic": func(t *testing.T, r *testutil.GitRepo) (string, secret) {
			return serveTLS(t, r.Handler(), secret{"token": []byte(password + "\n")}, basicToken)
		},
		"token as Bearer": func(t *testing.T, r *testutil.GitRepo) (string, secret) {
			return serveTLS(t, r.Handler(), secret{"token": []byte(password)}, func(r *http.Request) bool { return r.Header.Get("Authorization") == "Bearer "+password })
		},
		"multi_ack required": func(t *testing.T, r *testutil.GitRepo) (string, secret) {
			return serveTLS(t, r.Handler(), secret{}, func(r *http.Request) bool {
				body, _ := io.ReadAll(r.Body)
				r.Body = io.NopCloser(bytes.NewReader(body))
				return !strings.HasSuffix(r.URL.Path, "upload-pack") || bytes.Contains(body, []byte("multi_ack"))
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Git sorts the folder "a" after "a.txt".
			remote := testutil.NewGitRepo(t, map[string]string{"a/one": "1", "a.txt": "x", "gone": "x"})
			url, data := serve(t, remote)
			repo := open(t, url, data)
			tip, err := repo.Tip(t.Context(), "")
			must(t, err)
			change := git.Change{Author: "ops", Message: "Change\n", Files: map[string][]byte{"a/one": []byte("2"), "b/c/new": {}, "gone": nil}}
			commit, err := repo.Commit(t.Context(), tip, change)
			must(t, err)
			remote.Pull().Git("fsck", "--strict")
			if got, want := remote.Git("show", "--name-status", "--format=%H %an"), commit+" ops\n\nM\ta/one\nA\tb/c/new\nD\tgone"; got != want {
				t.Errorf("git show:\n%s\nwant:\n%s", got, want)
			}
			history, err := repo.History(t.Context(), commit)
			must(t, err)
			if log, err := history.Log("a/one", 9); len(log) != 2 || string(log[1].Content) != "1" || log[1].Commit != tip.Commit {
				t.Errorf("Log = %+v, %v", log, err)
			}
			if _, err := repo.Commit(t.Context(), tip, change); !errors.Is(err, git.ErrMoved) {
				t.Errorf("commit on a stale tip: %v", err)
			}
			if data == nil { // a local repository runs no hooks
				return
			}
			remote.RejectPushes()
			_, err = repo.Commit(t.Context(), git.Tip{Branch: "main", Commit: commit}, change)
			if !errors.Is(err, git.ErrRejected) || !strings.Contains(err.Error(), "main is protected") {
				t.Errorf("rejected push: %v", err)
			}
		})
	}
}

func TestSSHFailuresNameTheirCause(t *testing.T) {
	t.Parallel()
	url, good := serveSSH(t, testutil.NewGitRepo(t, nil))
	_, private, public := keyPair(t, "ed25519")
	host, _, _ := bytes.Cut(good["known_hosts"], []byte(" "))
	for want, data := range map[string]secret{
		"identity and known_hosts":   {"identity": good["identity"]},
		"known_hosts has no entry":   {"identity": good["identity"], "known_hosts": fmt.Appendf(nil, "other.example %s", public)},
		"does not match known_hosts": {"identity": good["identity"], "known_hosts": fmt.Appendf(nil, "%s %s", host, public)},
		"authorization failed":       {"identity": private, "known_hosts": good["known_hosts"]},
		"it's' does not appear":      good,
	} {
		if _, err := open(t, url+"/it's", data).Tip(t.Context(), ""); !errors.Is(err, fetch.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
