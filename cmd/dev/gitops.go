package dev

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/cmd/server"
	"example.com/fairlead/deploy/local"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/kube/unreadable"
)

// setUpConsole completes the console's settings, and creates a GitSync for a local repository that the console can
// commit to. It creates no GitSync if --kubeconfig selects an existing cluster, because Fairlead workers that run
// in that cluster could not read a path on this machine.
func (o *devOptions) setUpConsole(ctx context.Context, stack *local.Stack) error {
	token, err := os.ReadFile(o.TokenFile())
	if err != nil {
		return err
	}
	c := &o.Console
	c.LoginCode, c.LoginToken = rand.Text(), strings.TrimSpace(string(token))
	c.CatalogFile = cmp.Or(c.CatalogFile, o.example(local.SampleCatalogFile))
	c.TemporalUI = cmp.Or(c.TemporalUI, stack.UIAddress)
	if o.Kubeconfig != "" {
		return nil
	}
	if err := o.ensureGitSync(ctx, stack); err != nil {
		return fmt.Errorf("create the local GitSync: %w", err)
	}
	return nil
}

// ensureGitSync creates a GitSync unless the cluster already has one.
func (o *devOptions) ensureGitSync(ctx context.Context, stack *local.Stack) error {
	scheme, err := kube.Scheme()
	if err != nil {
		return err
	}

	c, err := client.New(unreadable.Config(stack.RESTConfig), client.Options{Scheme: scheme})
	if err != nil {
		return err
	}
	var existing addons.GitSyncList
	if err := c.List(ctx, &existing); err != nil || len(existing.Items) > 0 {
		return err
	}
	return c.Create(ctx, &addons.GitSync{
		ObjectMeta: metav1.ObjectMeta{Name: "local"},
		// Poll often, because a local repository sends no webhooks.
		Spec: addons.GitSyncSpec{Repo: o.example(local.SampleGitOpsRepository), Interval: &metav1.Duration{Duration: 5 * time.Second}},
	})
}

// consoleBanner returns the banner's lines about the console and the repository.
func (o *devOptions) consoleBanner() string {
	return fmt.Sprintf("\n  Console          http://%s/login?code=%s  (works once)\n  GitOps repo      %s",
		server.DialAddress(o.HTTPAddress), o.Console.LoginCode, relative(o.example(local.SampleGitOpsRepository)))
}
