package cmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/client-go/tools/clientcmd"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/userinput"
)

var errNoCluster = errors.New("found neither a running `fairlead server` nor a kubeconfig; on the server's machine, start it and use sudo; " +
	"otherwise pass --kubeconfig, or --api-url to `pool import`")

// requireFlags returns an error that describes a required flag, if one is missing. cobra's own error has no remedy.
func requireFlags(cmd *cobra.Command) (err error) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if _, required := f.Annotations[cobra.BashCompOneRequiredFlag]; required && !f.Changed {
			value, usage := pflag.UnquoteUsage(f)
			err = fmt.Errorf("missing a required flag; pass --%s %s (%s)", f.Name, strings.ToUpper(value), usage)
		}
	})

	return err
}

// inFlags rewords an error of the API or of Kubernetes in terms of the flags of cmd. It returns others unchanged.
func inFlags(cmd *cobra.Command, err error) error {
	if errors.Is(err, clientcmd.ErrEmptyConfig) {
		return errNoCluster
	}

	mistake, _ := userinput.FromKubernetes(err)
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		mistake = userinput.Mistake{Field: refusal.Field, Message: refusal.Message}
	}

	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if setsField(f.Name, mistake.Field) {
			err = fmt.Errorf("--%s: %s", f.Name, mistake.Message)
		}
	})

	return err
}

// setsField reports whether a flag sets a field of a request, as --price-per-gb does pricePerGB, and --scope scopes.
func setsField(flag, field string) bool {
	name := strings.ReplaceAll(flag, "-", "")

	return strings.EqualFold(name, field) || strings.EqualFold(name+"s", field) || flag == "refresh" && field == "refreshInterval"
}
