package backup

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/testutil"
)

// The backup is of release "old" in namespace "old", and the restores go to release "new" in namespace "new".
func TestOnlyATakeoverAdoptsInstancesAndReplacesCredentials(t *testing.T) {
	c := newOwnCluster(t)
	c.install("old")

	same := filepath.Join(t.TempDir(), "same")
	if out := c.run(Command(), "", same, "--system-namespace=old"); !strings.Contains(out, "the operator token") {
		t.Errorf("the backup does not say that it holds the operator token:\n%s", out)
	}

	data, err := os.ReadFile(same)
	c.check(err)

	f, err := decode(bytes.NewReader(data), nil, defaultMaxSize)
	c.check(err)

	if got, want := count(f.Objects), "2 Secrets"; got != want {
		t.Fatalf("the backup has %s, want the tokens and the CA", got)
	}

	// As in the backups of early releases, the Proxy records no origin.
	f.ClusterID = "production"
	f.Objects = append(f.Objects, parse(t, `{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {namespace: default, name: a, uid: u}, spec: {provider: gcp}}`)...)
	foreign := filepath.Join(t.TempDir(), "foreign")
	c.check(f.write(foreign, nil))

	c.install("new")
	c.check(c.Create(t.Context(), parse(t, `{apiVersion: v1, kind: Service, spec: {ports: [{port: 8090}]},
  metadata: {namespace: new, name: api, labels: {app.kubernetes.io/name: fairlead, app.kubernetes.io/component: api}}}`)[0]))

	const (
		refusal   = "pass --take-over. For a drill or a staging copy, restore a backup with --new-instances"
		retained  = "Retained Secret new/new-generated-ca, Secret new/new-tokens, which differ from the backup"
		replaced  = "Replaced Secret new/new-generated-ca, Secret new/new-tokens"
		untouched = "own ID, 0 proxies, new new new new new"
	)

	for _, tt := range []struct {
		name, typed   string
		args          []string
		output, state string
	}{
		{"--yes", "", []string{foreign, "--yes"}, refusal, untouched},
		{"--yes at a terminal", "y\n", []string{foreign, "--yes"}, refusal, untouched},
		{"no terminal", "", []string{foreign}, refusal, untouched},
		{"declined", "n\n", []string{foreign}, "canceled", untouched},
		{"dry run", "", []string{foreign, "--dry-run", "--take-over"}, "replace  Secret new/new-generated-ca, Secret new/new-tokens", untouched},
		{"--cluster-id", "", []string{"--cluster-id=production", "--yes"}, refusal, untouched},
		{"both ways", "", []string{foreign, "--take-over", "--new-instances"}, "none of the others", untouched},
		{"a copy", "", []string{foreign, "--yes", "--new-instances"}, retained, "own ID, 1 proxies, new new new new new"},
		{"a copy at a terminal", "y\ny\n", []string{foreign, "--new-instances"}, retained, "own ID, 1 proxies, new new new new new"},
		{"--take-over", "", []string{foreign, "--take-over"}, replaced, "production, 1 proxies, old new new new old"},
		{"agreed", "y\n", []string{foreign}, replaced, "production, 1 proxies, old new new new old"},
		{"--cluster-id --take-over", "", []string{"--cluster-id=production", "--take-over"}, "adopt", "production, 0 proxies, new new new new new"},
		{"same cluster, --yes", "", []string{same, "--yes"}, retained, untouched},
		{"same cluster, declined", "y\nn\n", []string{same}, retained, untouched},
		{"same cluster, agreed", "y\ny\n", []string{same}, replaced, "own ID, 0 proxies, old new new new old"},
		{"same cluster, --take-over", "", []string{same, "--yes", "--take-over"}, replaced, "own ID, 0 proxies, old new new new old"},
	} {
		out := c.run(RestoreCommand(), tt.typed, tt.args...)
		if got := c.stateAndReset(); got != tt.state || !strings.Contains(out, tt.output) {
			t.Errorf("%s: state = %q, want %q and the output %q:\n%s", tt.name, got, tt.state, tt.output, out)
		}
	}
}

// ownCluster is an API server that no other test uses, because a takeover changes the whole cluster.
type ownCluster struct {
	client.Client
	t     *testing.T
	flags []string
}

func newOwnCluster(t *testing.T) *ownCluster {
	c := &ownCluster{t: t}
	bin := localtest.Dir(t)
	dir := t.TempDir()

	group, err := child.NewGroup(dir)
	c.check(err)
	t.Cleanup(func() { _ = group.Stop(context.WithoutCancel(t.Context())) })

	cluster, err := testcluster.Start(t.Context(), group, dir, bin)
	c.check(err)

	api := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(api.Close)

	c.Client = localtest.Client(t, cluster.Config)
	c.flags = []string{"--kubeconfig", localtest.Kubeconfig(t, cluster.Config), "--api-url", api.URL}

	return c
}

func (c *ownCluster) check(err error) {
	c.t.Helper()

	if err != nil {
		c.t.Fatal(err)
	}
}

// install creates the starter's Secrets. The namespace, the release and each Secret's value are all called name.
func (c *ownCluster) install(name string) {
	const secret = `{apiVersion: v1, kind: Secret, stringData: {value: %[1]s, only-%[1]s: x}, metadata: {namespace: %[1]s, name: %[1]s-%[2]s,
  labels: {app.kubernetes.io/name: fairlead, app.kubernetes.io/instance: %[1]s, app.kubernetes.io/component: %[2]s}}}`

	c.check(client.IgnoreAlreadyExists(c.Create(c.t.Context(), parse(c.t, `{apiVersion: v1, kind: Namespace, metadata: {name: `+name+`}}`)[0])))

	for _, component := range []string{"generated-ca", "generated-state", "read-token", "temporal-credential", "tokens"} {
		c.check(c.Create(c.t.Context(), parse(c.t, fmt.Sprintf(secret, name, component))[0]))
	}
}

// run returns the command's output and error. Unless typed is empty, the command has a terminal with that input.
func (c *ownCluster) run(cmd *cobra.Command, typed string, args ...string) string {
	input, err := os.Open(os.DevNull)
	c.check(err)

	defer func() { _ = input.Close() }()

	cmd.SetIn(input)

	if typed != "" {
		keyboard, terminal := testutil.OpenPTY(c.t)
		_, err := keyboard.WriteString(typed)
		c.check(err)
		cmd.SetIn(terminal)
	}

	var out strings.Builder

	cmd.SetArgs(append(args, c.flags...))
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	cmd.SilenceUsage = true
	_ = cmd.ExecuteContext(c.t.Context()) // the command prints its error

	return out.String()
}

// stateAndReset returns the cluster ID, the number of Proxies and the values of the Secrets, and undoes the restore.
func (c *ownCluster) stateAndReset() string {
	ctx := c.t.Context()

	_, takeover, err := kube.ClusterID(ctx, c)
	c.check(err)
	c.check(c.Patch(ctx, parse(c.t, `{apiVersion: v1, kind: Namespace, metadata: {name: kube-system}}`)[0],
		client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"annotations":null}}`))))

	var proxies crawl.ProxyList
	c.check(c.List(ctx, &proxies))

	for _, p := range proxies.Items {
		p.Finalizers = nil
		c.check(c.Update(ctx, &p))
		c.check(c.Delete(ctx, &p))
	}

	state := fmt.Sprintf("%s, %d proxies,", cmp.Or(takeover.ClusterID, "own ID"), len(proxies.Items))

	var secrets corev1.SecretList
	c.check(c.List(ctx, &secrets, client.InNamespace("new")))

	for _, s := range secrets.Items {
		if len(s.Data) != 2 || s.Labels["app.kubernetes.io/instance"] != "new" {
			c.t.Errorf("Secret %s has %d keys and the labels %v, want one installation's keys and its own labels", s.Name, len(s.Data), s.Labels)
		}

		state += " " + string(s.Data["value"])
		c.check(c.Delete(ctx, &s))
	}

	c.install("new")

	return state
}
