package cmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// newProviderCommand returns `fairlead provider`.
func newProviderCommand() *cobra.Command {
	remove := &cobra.Command{
		Use:     "rm NAME",
		Aliases: []string{"remove", "delete"},
		Short:   "Remove a provider that has no instances, and its credential",
		Example: "  fairlead provider rm hetzner --yes",
		Args:    oneName,
	}

	return group("provider", "Add, list, change and remove the clouds and addresses that run proxies",
		addProviderCommand(), setProviderCommand(),
		listCommand("List the providers with their health, instances and pools", (*client.Client).Providers, printProviders),
		removing(remove, (*client.Client).RemoveProvider))
}

func addProviderCommand() *cobra.Command {
	var spec client.ProviderSpec
	var file string
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Check and add Hetzner, EC2, Compute Engine or this machine's addresses",
		Long: `Reads a cloud's credential from a prompt, from --credential-file or from standard input:
  hetzner  an API token with the permission Read & Write
  ec2      the secret of --access-key-id, or an AWS credentials file with one profile
  gcp      the JSON key of a service account
The provider is added only if it passes its check. The server stores the credential in its state directory.`,
		Example: `  fairlead provider add hetzner --locations fsn1,nbg1
  fairlead provider add aws --type ec2 --region eu-west-1 --access-key-id AKIA…
  fairlead provider add gcp --credential-file key.json --allowed-clients 203.0.113.7
  fairlead provider add own --addresses 203.0.113.10-203.0.113.14`,
		Args: oneName,
	}
	f := cmd.Flags()
	f.StringVar(&spec.Type, "type", "", "`type`: hetzner, ec2, gcp or own (default: NAME)")
	f.StringVar(&file, "credential-file", "", "`file` with the credential, or - for standard input")
	f.StringVar(&spec.AccessKeyID, "access-key-id", "", "ec2: `ID` of the access key")
	f.BoolVar(&spec.ReplaceCredential, "replace-credential", false, "give the existing provider a new credential, and retain its settings and instances")
	f.BoolVar(&spec.MachineCredentials, "machine-credentials", false, "ec2, gcp: use the server's own IAM role or service account")
	f.StringSliceVar(&spec.Locations, "locations", nil, "hetzner: `locations` in order of preference (default: fsn1,nbg1,hel1)")
	f.StringSliceVar(&spec.SSHKeys, "ssh-keys", nil, "hetzner: `names` of the project's SSH keys to install")
	f.StringVar(&spec.Region, "region", "", "ec2: `region`, such as eu-west-1")
	f.StringSliceVar(&spec.Subnets, "subnets", nil, "ec2: `IDs` of the subnets (default: the default VPC's)")
	f.StringVar(&spec.Project, "project", "", "gcp: project `ID` (default: the key's)")
	f.StringSliceVar(&spec.AllowedClients, "allowed-clients", nil, "clouds: public `addresses` or CIDRs that may use the proxies; required if the server is behind NAT")
	f.StringVar(&spec.Endpoint, "endpoint", "", "clouds: `URL` that replaces the cloud's API")
	f.StringSliceVar(&spec.Addresses, "addresses", nil, "own: the machine's `addresses`, ranges or CIDRs")
	f.StringSliceVar(&spec.AllowDestinations, "allow-destinations", nil, "private `addresses` or CIDRs that the proxies may reach")
	return calling(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) (err error) {
		spec.Name = args[0]
		spec.Type = cmp.Or(spec.Type, spec.Name)
		what, known := map[string]string{
			client.ProviderHetzner: "the API token", client.ProviderEC2: "the secret access key", client.ProviderGCP: "the service account's key", client.ProviderOwn: "",
		}[spec.Type]
		switch {
		case !known:
			return errors.New("--type must be hetzner, ec2, gcp or own")
		case file == "" && (what == "" || spec.MachineCredentials):
		case file == "" && spec.Type == client.ProviderGCP && isTerminal(cmd):
			// A prompt reads one line, and the shell would get the rest of a pasted key.
			return errors.New("pass the service account's JSON key as --credential-file FILE, or on standard input")
		default:
			warnIfReadOnly(ctx, api, cmd, "providers")

			if spec.Credential, err = readCredential(cmd, file, cmp.Or(what, "the credential")); err != nil {
				return err
			}
		}
		change, err := api.AddProvider(ctx, spec)
		return report(cmd, change, err)
	})
}

func printProviders(cmd *cobra.Command, providers []client.Provider) error {
	t := cli.NewTable(cmd.OutOrStdout(), "NAME", "TYPE", "READY", "INSTANCES", "POOLS", "MESSAGE")
	for _, p := range providers {
		t.Row(p.Name, p.Type, p.Ready, fmt.Sprint(p.Instances), strings.Join(p.Pools, ","), p.Message)
	}
	return t.Flush()
}
