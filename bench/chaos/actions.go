package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// portsUsed is the number of ports that port edits choose from.
const portsUsed = 10

// preconditionTimeout is how long a step waits for its precondition before it runs anyway.
const preconditionTimeout = 10 * time.Second

// actor runs the script of one Proxy object: a random sequence of steps that edit or disrupt the Proxy.
type actor struct {
	*run
	ref       wire.ProxyRef
	lifecycle int
	// runs holds the IDs of the workflow runs that were terminated, canceled or reset.
	runs []string
	// undos reverts temporary actions in the background.
	undos errgroup.Group
}

// do runs one step, and schedules the undo of a temporary action.
func (a *actor) do(ctx context.Context, st step) error {
	a.observer.note(a.ref.UID, "script  %s", st.do)
	switch st.do {
	case actTerminate, actCancel, actReset:
		return a.disturb(ctx, st)
	case actTerminateChild, actCancelChild, actTerminateParent, actCancelParent:
		return a.interruptOperation(ctx, st)
	case actRotate:
		return a.writeSecrets(ctx, st.roll)
	case actRemoveInputs:
		err := a.deleteSecrets(ctx)
		a.scheduleUndo(ctx, st.duration, func() error { return a.writeSecrets(ctx, st.roll) })
		return err
	case actPause:
		err := a.annotate(ctx, crawl.AnnotationPaused, "true")
		a.scheduleUndo(ctx, st.duration, func() error { return a.annotate(ctx, crawl.AnnotationPaused, "") })
		return err
	case actReplace:
		return a.annotate(ctx, crawl.AnnotationReplace, strconv.FormatUint(st.roll, 36))
	case actKillProcess, actReboot:
		a.preempt(provider.InstanceName(a.ref.UID))
		return a.killProcess(st.do == actReboot)
	default:
		return a.edit(ctx, func(p *crawl.Proxy) { editSpec(&p.Spec, a.cloud, a.lifecycle, st) })
	}
}

func (a *actor) scheduleUndo(ctx context.Context, after time.Duration, undo func() error) {
	a.undos.Go(func() error {
		if err := sleep(ctx, after); err != nil {
			return err
		}
		return undo()
	})
}

// editSpec applies a step that edits the spec.
func editSpec(spec *crawl.ProxySpec, cloud string, lifecycle int, st step) {
	switch st.do {
	case actEditPort:
		if cloud != "" { // Edit the cloud's block instead of the port: a VM with custom user data would ignore a new port.
			cloudKinds[cloud].edit(spec)
			return
		}
		spec.Port = crawl.DefaultPort + (spec.Port-crawl.DefaultPort+1+int32(st.roll%(portsUsed-1)))%portsUsed // #nosec G115 -- less than portsUsed
	case actEditCloudInit:
		spec.CloudInit = cloudInit(lifecycle, spec.CloudInit == nil || spec.CloudInit.SecretRef == nil, st.roll)
	case actEditAuth:
		if spec.AuthSecretRef == nil {
			spec.AuthSecretRef = &crawl.LocalSecretRef{Name: authSecret(lifecycle)}
		} else {
			spec.AuthSecretRef = nil
		}
	case actEditAttributes:
		spec.Attributes["edition"] = strconv.FormatUint(st.roll, 36)
	case actEditProvider:
		spec.Provider = otherProvider(spec.Provider)
	}
}

func cloudInit(lifecycle int, secret bool, roll uint64) *crawl.CloudInit {
	if secret {
		return &crawl.CloudInit{SecretRef: &crawl.SecretKeyRef{Name: initSecret(lifecycle), Key: "userData"}}
	}
	return &crawl.CloudInit{UserData: fmt.Sprintf("#cloud-config\n# edition %d\n", roll)}
}

// upToDate reports whether p is Ready at its current generation, with no replacement pending.
func upToDate(p *crawl.Proxy) bool {
	return p.Status.Phase == crawl.PhaseReady && p.Status.ObservedGeneration == p.Generation &&
		!p.ReplacePending() && provisioned(p).Reason != wire.ReasonReplacementPending
}

func provisioned(p *crawl.Proxy) metav1.Condition {
	return ptr.Deref(p.Status.Condition(crawl.ConditionProvisioned), metav1.Condition{})
}

// creating reports whether status.instances has a create attempt that may still be running.
func creating(p *crawl.Proxy) bool {
	return slices.ContainsFunc(p.Status.Instances, func(r crawl.InstanceRecord) bool { return r.AttemptUntil != nil })
}

// edit patches the object, unless it has been deleted.
func (a *actor) edit(ctx context.Context, how func(p *crawl.Proxy)) error {
	return retry(ctx, "edit Proxy "+a.ref.String(), func(ctx context.Context) error {
		var p crawl.Proxy
		err := a.live.Get(ctx, types.NamespacedName{Namespace: a.ref.Namespace, Name: a.ref.Name}, &p)
		if apierrors.IsNotFound(err) || err == nil && string(p.UID) != a.ref.UID {
			return nil
		}
		if err != nil {
			return err
		}
		before := p.DeepCopy()
		how(&p)
		return client.IgnoreNotFound(a.live.Patch(ctx, &p, client.MergeFrom(before)))
	})
}

// annotate sets an annotation, or removes it when the value is empty.
func (a *actor) annotate(ctx context.Context, key, value string) error {
	return a.edit(ctx, func(p *crawl.Proxy) {
		if value == "" {
			delete(p.Annotations, key)
			return
		}
		metav1.SetMetaDataAnnotation(&p.ObjectMeta, key, value)
	})
}

// killProcess kills the instance's process. If reboot is true, it kills the process only if it is listening, and
// first rewrites the boot ID in its lock file. The provider then concludes that the machine was rebooted.
func (a *actor) killProcess(reboot bool) error {
	all, err := readProcesses(a.observer.owner)
	if err != nil {
		return err
	}
	for _, p := range all {
		if p.name() == provider.InstanceName(a.ref.UID) && (!reboot || p.listening && p.fakeReboot()) {
			_ = syscall.Kill(p.pid, syscall.SIGKILL) // it may have exited already
		}
	}
	return nil
}

func authSecret(lifecycle int) string { return fmt.Sprintf("auth-%04d", lifecycle) }
func initSecret(lifecycle int) string { return fmt.Sprintf("init-%04d", lifecycle) }

// writeSecrets writes new content to the auth and cloud-init Secrets of this lifecycle (test case). The content
// includes the canary, a marker that must never appear in a workflow history or a log.
func (a *actor) writeSecrets(ctx context.Context, roll uint64) error {
	edition := strconv.FormatUint(roll, 36)
	for name, data := range map[string]map[string]string{
		authSecret(a.lifecycle): {"username": "crawler", "password": a.canary + edition},
		initSecret(a.lifecycle): {"userData": "#cloud-config\n# " + a.canary + edition + "\n"},
	} {
		s := &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: a.ref.Namespace, Name: name, Labels: map[string]string{crawl.LabelCloudInit: "true"}},
			StringData: data,
		}
		err := retry(ctx, "write Secret "+name, func(ctx context.Context) error {
			err := a.live.Update(ctx, s.DeepCopy())
			if apierrors.IsNotFound(err) {
				err = a.live.Create(ctx, s.DeepCopy())
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *actor) deleteSecrets(ctx context.Context) error {
	for _, name := range []string{authSecret(a.lifecycle), initSecret(a.lifecycle)} {
		err := retry(ctx, "delete Secret "+name, func(ctx context.Context) error {
			return client.IgnoreNotFound(a.live.Delete(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: a.ref.Namespace, Name: name}}))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
