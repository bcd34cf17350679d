//go:build verify

package provider_test

import (
	"testing"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/fakes/ec2"
)

func TestEC2IsCheckedFirst(t *testing.T) {
	moto, err := ec2.StartMoto(t.Context(), t.TempDir())
	check(t, err)
	t.Cleanup(moto.Close)
	front, err := moto.Start(t.TempDir(), ec2.Options{})
	check(t, err)
	t.Cleanup(front.Close)

	spec := api.ProviderSpec{Name: "aws", Type: api.ProviderEC2, Region: ec2.Region, Endpoint: front.URL(), AllowedClients: loopback}
	spec.Credential = "[fairlead]\r\naws_access_key_id=" + ec2.KeyID + "\r\naws_secret_access_key = " + ec2.SecretKey + "\r\n"
	addAndRemove(t, spec)
	spec.AccessKeyID = ec2.KeyID
	spec.Credential = ec2.SecretKey
	addAndRemove(t, spec)
	spec.Credential = "wrong-secret"
	wantRefused(t, spec, "InvalidCredentials")
}
