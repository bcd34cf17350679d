package bench

import (
	"context"
	"encoding/base64"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
)

var repositoryFiles = flag.Int("repository-files", 12_000, "number of files in BenchmarkGitLargeRepository")

// BenchmarkGitLargeRepository measures 10 one-line pushes to a repository of 12,000 files whose pack
// has 64 MiB, from the webhook until the Addon is Synced at that commit. The server is git
// http-backend. The reference is git fetch --depth=1 into a shallow clone, which applies nothing.
func BenchmarkGitLargeRepository(b *testing.B) {
	w := newWorld(b)
	f, api := w.newAddonFleet(nil), w.startConsole()
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: w.namespace}}
	f.objects = append(f.objects, a)
	manifest := func(version int) map[string]string {
		return map[string]string{"apps/web/cm.yaml": fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\ndata: {key: v%d}\n", version)}
	}
	repo := testutil.NewGitRepo(b, largeRepository(*repositoryFiles))
	repo.Push("Define", map[string]string{"addons/web.yaml": fmt.Sprintf("name: %s\nnamespace: %[1]s\ngit: {path: apps/web}\n", w.namespace)})
	commit := repo.Push("Add", manifest(0))
	server, sent := repo.ServeCounting()
	peer := b.TempDir()
	repo.Git("clone", "--quiet", "--bare", "--depth=1", server.URL, peer)
	synced := func() bool { return a.Status.Revision == commit && a.Status.Phase == addons.PhaseSynced }
	measure := func(times *[]time.Duration, sizes *[]int64, act func()) {
		before, start := sent.Load(), time.Now()
		act()
		*times, *sizes = append(*times, time.Since(start)), append(*sizes, sent.Load()-before)
	}

	var times, peerTimes []time.Duration
	var sizes, peerSizes []int64
	measure(&times, &sizes, func() {
		w.createGitSync(server.URL)
		w.awaitObject(a, synced)
	})
	const pushes = 10
	for i := 1; i <= pushes; i++ {
		commit = repo.Push("Change", manifest(i))
		measure(&times, &sizes, func() {
			if status, body := consoleRequest(http.MethodPost, api+"/v1/webhooks/gitlab"); status != http.StatusAccepted {
				b.Fatalf("webhook: %d %s", status, body)
			}
			w.awaitObject(a, synced)
		})
		measure(&peerTimes, &peerSizes, func() { repo.Git("-C", peer, "fetch", "--quiet", "--depth=1", "origin", "+main:main") })
	}
	var applied corev1.ConfigMap
	w.must("read the ConfigMap", w.client.Get(w.ctx, client.ObjectKey{Namespace: w.namespace, Name: "web"}, &applied))
	if applied.Data["key"] != fmt.Sprint("v", pushes) {
		b.Fatalf("the ConfigMap has %v", applied.Data)
	}
	b.ReportMetric(millis(times[0]), "first-sync-ms")
	b.ReportMetric(float64(sizes[0])/(1<<20), "first-sync-MiB")
	slices.Sort(times[1:])
	slices.Sort(peerTimes)
	b.ReportMetric(millis(percentile(times[1:], 50)), "synced-p50-ms")
	b.ReportMetric(millis(slices.Max(times[1:])), "synced-max-ms")
	b.ReportMetric(float64(slices.Max(sizes[1:])), "push-max-B")
	b.ReportMetric(millis(percentile(peerTimes, 50)), "git-fetch-p50-ms")
	b.ReportMetric(float64(slices.Max(peerSizes)), "git-fetch-max-B")
	b.ReportMetric(0, "ns/op")
}

// largeRepository returns manifests with incompressible data, 100 to a folder.
func largeRepository(count int) map[string]string {
	const randomBytes = (64 << 20) / 12_000
	files, random, data := map[string]string{}, rand.NewChaCha8([32]byte{}), make([]byte, randomBytes)
	for i := range count {
		_, _ = random.Read(data)
		files[fmt.Sprintf("apps/app-%d/cm-%d.yaml", i/100, i)] = fmt.Sprintf(
			"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: cm-%d}\nbinaryData: {blob: %s}\n", i, base64.StdEncoding.EncodeToString(data))
	}
	return files
}

// createGitSync creates a GitSync whose webhook token is the one that consoleRequest sends.
func (w *world) createGitSync(repo string) *addons.GitSync {
	g := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: w.namespace}, Spec: addons.GitSyncSpec{Repo: repo, WebhookSecretRef: &addons.SecretRef{Name: w.namespace}}}
	w.must("create the webhook Secret", w.client.Create(w.ctx, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: systemNamespace, Name: w.namespace}, StringData: map[string]string{"token": "bench"},
	}))
	w.must("create the GitSync", w.client.Create(w.ctx, g))
	w.tb.Cleanup(func() { w.must("delete the GitSync", w.client.Delete(context.Background(), g)) })
	return g
}
