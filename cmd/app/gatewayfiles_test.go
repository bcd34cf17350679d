package app

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestClientsSurviveARewriteButNotAnEmptiedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := gatewayFiles{clients: filepath.Join(t.TempDir(), "clients.yaml")}
		write := func(content string) {
			if err := errors.Join(os.WriteFile(files.clients, []byte(content), 0o600), os.Chtimes(files.clients, time.Now(), time.Now())); err != nil {
				t.Fatal(err)
			}
		}

		write("clients: [{cidr: 127.0.0.0/8, token: secret}]")

		current, err := files.openClients()
		if err != nil {
			t.Fatal(err)
		}

		write("")

		for _, want := range []int{1, 0} {
			time.Sleep(rewriteGrace / 2)

			if got := len(current()); got != want {
				t.Errorf("%d networks, want %d", got, want)
			}
		}
	})
}
