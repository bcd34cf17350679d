package app

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/expiry"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/status/attention"
)

const (
	findingsMaxAge     = 2 * time.Second
	certificatesMaxAge = 20 * time.Second
	// observeTimeout keeps the list available while Kubernetes is not, and describeTimeout while Temporal is not.
	observeTimeout, describeTimeout = 3 * time.Second, 500 * time.Millisecond
	// maxDescribed limits the workflows that are asked for their next attempt.
	maxDescribed = 20
)

// shared returns a function whose callers share the result of read for maxAge.
func shared[T any](maxAge time.Duration, read func(context.Context) T) func(context.Context) T {
	var mu sync.Mutex
	var expires time.Time
	var last T
	return func(ctx context.Context) T {
		mu.Lock()
		defer mu.Unlock()
		if time.Now().After(expires) {
			// A caller that disconnects must not fail the read for the others.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), observeTimeout)
			defer cancel()
			last = read(ctx)
			expires = time.Now().Add(maxAge)
		}
		return last
	}
}

func (r *runner) observedObjects() attention.Objects {
	o := attention.Objects{Live: r.live, Namespaces: r.manager.namespaces, GitBase: r.addons.gitBaseURL, Stalled: r.stalledRecord(), TemporalFlags: r.temporalFlags}
	if r.manager.managesAddons() {
		o.Addons = r.mgr.GetClient()
	}
	if r.manager.managesProxies() {
		o.Proxies = r.mgr.GetClient()
	}
	return o
}

// findings returns the function that judges the Kubernetes objects and the notification receivers for the API.
func (r *runner) findings() func(context.Context) attention.Observation {
	objects, timeline := r.observedObjects(), r.timelineStore()
	return func(ctx context.Context) attention.Observation {
		seen, objectsErr := objects.Observe(ctx, time.Now())
		entries, timelineErr := timeline.Entries(ctx)
		seen.AddDeliveries(entries, time.Now())
		if err := errors.Join(objectsErr, timelineErr); err != nil {
			seen.AddUnknown(err)
		}

		r.addDamagedTakeover(ctx, seen)
		r.addNextAttempts(ctx, seen)

		return seen
	}
}

// addDamagedTakeover reports a record of a restore that cannot be read. Only the backup has the cluster ID to rebuild it.
func (r *runner) addDamagedTakeover(ctx context.Context, seen attention.Observation) {
	var system corev1.Namespace

	_ = r.live.Get(ctx, client.ObjectKey{Name: metav1.NamespaceSystem}, &system) // the other findings report an outage

	if record, ok := system.Annotations[kube.AnnotationTakeover]; ok && json.Unmarshal([]byte(record), &kube.Takeover{}) != nil {
		seen.Add(attention.Subject{Kind: attention.KindComponent, Name: "cluster-id"}, attention.Finding{
			Type: attention.ComponentDown, Title: "Record damaged", Active: true, Silent: true, Retry: "checked every few seconds",
			Message: "the annotation " + kube.AnnotationTakeover + " of namespace kube-system is invalid, so the restored cluster ID is not in effect",
			Remedy:  "run `fairlead restore` again, or remove the annotation and pass the restored ID to the workers as --cluster-id",
		})
	}
}

// addNextAttempts asks Temporal when it will retry. No status has that time, because a retry writes nothing. A finding
// that gets no answer still describes its schedule.
func (r *runner) addNextAttempts(ctx context.Context, seen attention.Observation) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	described := 0
	for _, findings := range seen.Findings {
		for i, f := range findings {
			if !f.Active || f.Workflow == "" || described == maxDescribed {
				continue
			}
			described++
			run, err := r.temporal.DescribeWorkflow(ctx, f.Workflow, "")

			// During an operation, the child runs the activities.
			if err == nil && len(run.RawResponse.GetPendingChildren()) > 0 {
				run, err = r.temporal.DescribeWorkflow(ctx, run.RawResponse.GetPendingChildren()[0].GetWorkflowId(), "")
			}

			if err != nil {
				continue
			}
			for _, pending := range run.RawResponse.GetPendingActivities() {
				if next := pending.GetNextAttemptScheduleTime(); next != nil {
					findings[i].NextAttempt = next.AsTime().Truncate(time.Second)
				}
			}
		}
	}
}

// certificates returns the certificates that this process can read. One that cannot be read is omitted, because its
// user reports that.
func (r *runner) certificates(ctx context.Context) []expiry.Certificate {
	all := expiry.Certificate{
		Name: "api-tls", What: "the API's TLS certificate", Effect: "commands, gateways and browsers cannot connect",
		Remedy: "replace the certificate and key files, or the Secret in the chart's api.tls.secret; no restart is needed",
	}.OfPEM(readIfSet(r.api.tls.certFile))
	all = append(all, r.gatewayOptions.Certificates()...)
	if r.manager.managesAddons() {
		all = append(all, r.gitCertificates(ctx)...)
	}
	// The local servers' certificates do not expire.
	if r.machineHealth != nil {
		return all
	}
	return slices.Concat(all, expiry.Certificate{
		Name: "kubeconfig", What: "the client certificate in the API's kubeconfig", Effect: "Kubernetes rejects Fairlead",
		Remedy: "renew the kubeconfig, and restart the components that use it",
	}.OfPEM(slices.Concat(r.rest.CertData, readIfSet(r.rest.CertFile))), expiry.Certificate{
		Name: "temporal-client", What: "the client certificate for Temporal", Effect: "commits, syncs, scaling and replacements wait",
		Remedy: "replace the certificate in $TEMPORAL_TLS_CLIENT_CERT_PATH or $TEMPORAL_TLS_CLIENT_CERT_DATA, and its key, or the Secret in the chart's temporal.tls.clientSecret",
	}.OfPEM(append(readIfSet(os.Getenv("TEMPORAL_TLS_CLIENT_CERT_PATH")), os.Getenv("TEMPORAL_TLS_CLIENT_CERT_DATA")...)))
}

func (r *runner) gitCertificates(ctx context.Context) (all []expiry.Certificate) {
	var syncs addons.GitSyncList
	_ = r.live.List(ctx, &syncs) // the findings report a failure
	for _, g := range syncs.Items {
		var secret corev1.Secret
		ref := g.Spec.CredentialsSecretRef
		if ref != nil && r.live.Get(ctx, client.ObjectKey{Namespace: r.addons.system, Name: ref.Name}, &secret) == nil {
			all = append(all, expiry.Certificate{
				Name: "gitsync-" + g.Name, What: "the client certificate of GitSync " + g.Name, Effect: "it cannot fetch",
				Remedy: "replace tls.crt and tls.key in the Secret " + ref.Name,
			}.OfPEM(secret.Data[corev1.TLSCertKey])...)
		}
	}
	return all
}

func readIfSet(file string) []byte {
	if file == "" {
		return nil
	}
	content, _ := os.ReadFile(filepath.Clean(file)) // #nosec G703 -- named by the operator
	return content
}
