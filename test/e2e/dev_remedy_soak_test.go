//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// followRemedies causes failures and applies the remedy that each status message names. It
// overwrites s.program, which must be a copy.
func followRemedies(t *testing.T, s *stack) {
	f := newFleet(s)

	t.Run("an unknown provider", func(t *testing.T) {
		f.t = t
		f.create("stranger", "nowhere")
		f.await("stranger", crawl.PhaseWaiting, "ProviderUnavailable", `unknown provider "nowhere"`, f.file, "process, squid")
		f.setProvider("nowhere", 0)
		f.await("stranger", crawl.PhaseReady, "Ready")
	})
	t.Run("a full provider", func(t *testing.T) {
		f.t = t
		f.setProvider("small", 1)
		f.create("first", "small")
		f.await("first", crawl.PhaseReady, "Ready")
		f.create("second", "small")
		f.await("second", crawl.PhaseWaiting, "QuotaExceeded", "1 of 1 instances exist", "raise process.maxInstances")
		f.setProvider("small", 2)
		f.await("second", crawl.PhaseReady, "Ready")
	})
	t.Run("a proxy program that exits immediately", func(t *testing.T) {
		f.t = t
		broken := filepath.Join(t.TempDir(), "broken")
		if err := os.WriteFile(broken, []byte("#!/bin/sh\necho 'this build is broken'\nexit 3\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		install(t, broken, s.program)
		f.create("stillborn", "process")
		f.await("stillborn", crawl.PhaseProvisioning, "TransientError", "the process exited immediately (exit status 3)", "last log line: this build is broken")
		install(t, program, s.program)
		f.await("stillborn", crawl.PhaseReady, "Ready")
	})
}

// install copies a program atomically, so the one it replaces may be running.
func install(t *testing.T, from, to string) {
	t.Helper()
	data, err := os.ReadFile(from) // #nosec G304 -- of the test
	if err != nil {
		t.Fatal(err)
	}
	// A process forked by a parallel test would hold the file open, and running it would fail with ETXTBSY.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(to+".new", data, 0o700); err != nil { // #nosec G306 -- a program
		t.Fatal(err)
	}
	if err := os.Rename(to+".new", to); err != nil {
		t.Fatal(err)
	}
}

// fleet manages the Proxies and providers of a stack.
type fleet struct {
	t      *testing.T
	client client.Client
	// file is the providers file, and original is its content before the test.
	file, original string
	// extra maps each provider that the test added to its maxInstances.
	extra map[string]int
	dir   string
}

func newFleet(s *stack) *fleet {
	s.t.Helper()
	f := &fleet{t: s.t, client: s.client(), file: filepath.Join(s.dir, "providers.yaml"), extra: map[string]int{}, dir: s.t.TempDir()}
	data, err := os.ReadFile(f.file)
	if err != nil {
		s.t.Fatal(err)
	}
	f.original = string(data)
	s.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), downTimeout)
		defer cancel()
		for name := range f.extra {
			if err := stopProxies(ctx, filepath.Join(f.dir, name)); err != nil {
				s.t.Error(err)
			}
		}
	})
	return f
}

// setProvider adds or updates a process provider in the providers file.
func (f *fleet) setProvider(name string, maxInstances int) {
	f.t.Helper()
	f.extra[name] = maxInstances
	text := f.original
	for name, bound := range f.extra {
		text += fmt.Sprintf("  - {name: %s, type: process, process: {stateDir: %s, maxInstances: %d}}\n", name, proxiesDir(filepath.Join(f.dir, name)), bound)
	}
	if err := os.WriteFile(f.file, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) create(name, provider string) {
	f.t.Helper()
	p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Spec: crawl.ProxySpec{
		Provider: provider, HealthCheck: &crawl.HealthCheck{Interval: &metav1.Duration{Duration: time.Second}},
	}}
	if err := f.client.Create(f.t.Context(), p); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) get(name string) *crawl.Proxy {
	f.t.Helper()
	var p crawl.Proxy
	if err := f.client.Get(f.t.Context(), types.NamespacedName{Namespace: "default", Name: name}, &p); err != nil {
		f.t.Fatal(err)
	}
	return &p
}

// await waits for a phase, and for a Ready condition with the reason and all words.
func (f *fleet) await(name string, phase crawl.Phase, reason string, words ...string) {
	f.t.Helper()
	eventually.Sees(f.t, fmt.Sprintf("%s is %s (%s: %v)", name, phase, reason, words), 2*time.Minute, func() (bool, string) {
		p := f.get(name)
		c := p.Status.Condition(crawl.ConditionReady)
		ok := p.Status.Phase == phase && c != nil && c.Reason == reason
		for _, w := range words {
			ok = ok && strings.Contains(c.Message, w)
		}
		return ok, fmt.Sprintf("%+v", p.Status)
	})
}
