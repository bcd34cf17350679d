package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/spf13/pflag"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/cmd/app/chartsecrets"
	"example.com/fairlead/internal/pkg/settingstore"
)

func addGeneratorFlags(f *pflag.FlagSet, k *chartsecrets.Keeper) {
	f.StringSliceVar(&k.Components, "generate", nil, "`Secrets` of the Helm chart to create and rotate: tokens, generated-ca, temporal-credential")
	f.StringVar(&k.Release, "release", "", "`name` of the Helm release, for the labels of the generated Secrets")
	f.StringVar(&k.TemporalFile, "temporal-credential-file", "", "`file` to which the generated certificate for Temporal is written")
}

// generateSecrets returns once the Secrets of --generate exist, and maintains them until stop is called. It needs neither
// Temporal, which waits for one of them, nor the leadership, which the starter of the previous release may hold.
func (s *settings) generateSecrets(ctx context.Context) (stop func(), err error) {
	k := s.generator
	if len(k.Components) == 0 {
		return func() {}, nil
	}

	// The chart's Secrets share a prefix.
	prefix, ok := strings.CutSuffix(s.stored.secret, "-settings")
	if !ok || k.Release == "" {
		return nil, errors.New("--generate requires --release, and --settings-secret=PREFIX-settings")
	}

	kube, kubeErr := corev1client.NewForConfig(s.rest)
	store, storeErr := client.NewWithWatch(s.rest, client.Options{})

	if err := errors.Join(chartsecrets.Check(k.Components), kubeErr, storeErr); err != nil {
		return nil, fmt.Errorf("--generate: %w", err)
	}

	k.Kube = kube
	k.Settings = &settingstore.Store{Client: store, Key: client.ObjectKey{Namespace: s.addons.system, Name: s.stored.secret}}
	k.Namespace = s.addons.system
	k.Prefix = prefix
	k.Log = slog.Default()

	ctx, cancel := context.WithCancel(ctx)
	waiting, ready := context.WithCancel(ctx)

	var running sync.WaitGroup

	running.Go(func() { k.Run(ctx, ready) })
	<-waiting.Done()

	return func() {
		cancel()
		running.Wait()
	}, nil
}
