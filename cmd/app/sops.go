package app

import (
	"github.com/spf13/pflag"

	"example.com/fairlead/internal/addons/sops"
)

// sopsSettings configure the SOPS key service.
type sopsSettings struct {
	// client is nil without a key service.
	client     *sops.ServiceClient
	namespaces []string
}

func (s *sopsSettings) addFlags(f *pflag.FlagSet) {
	f.Func("sops-key-service", "`address` of a sops keyservice for add-ons with decryption.keyService: unix:///path or tcp://127.0.0.1:port", func(address string) (err error) {
		s.client, err = sops.NewServiceClient(address)
		return err
	})
	f.StringSliceVar(&s.namespaces, "sops-key-service-namespaces", nil,
		"let confined add-ons use the key service if their ServiceAccount is in one of these `namespaces`, or * for all; they can then decrypt every file that it can")
}
