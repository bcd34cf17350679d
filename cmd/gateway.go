package cmd

import (
	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/app"
)

func gatewayCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "gateway",
		Short: "Serve one forward-proxy endpoint in front of all proxies",
		Long: `Serves HTTP, CONNECT and SOCKS5 requests through proxies leased from the HTTP API.
Clients log in with an API token as the password. The user name is "any", or
options such as region=eu,session=cart-1. With the option intercept, each HTTPS
request is rotated and checked for bans; that requires --gateway-ca-cert. The
gateway stores nothing, so any number of replicas can run.`,
		Example: `  fairlead gateway --gateway-address :8091 --api-url http://fairlead-api:8090
  curl -x 127.0.0.1:8091 --proxy-user "any:$TOKEN" https://shop.example/`,
		Args: cobra.NoArgs,
	}
	gateway := app.NewGateway(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return gateway.Run(cmd.Context()) }
	return cmd
}
