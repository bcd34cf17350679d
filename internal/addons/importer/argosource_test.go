package importer

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestArgoCredentialsFollowArgoPrecedence(t *testing.T) {
	const url = "https://git.example/team/apps"
	secret := func(name, secretType, url, password string) object {
		o := object{Unstructured: &unstructured.Unstructured{}}
		o.SetKind(kindSecret)
		o.SetName(name)
		o.SetLabels(map[string]string{argoSecretType: secretType})
		if err := unstructured.SetNestedStringMap(o.Object, map[string]string{"url": url, "password": password}, "stringData"); err != nil {
			t.Fatal(err)
		}
		return o
	}
	// In ascending order of precedence.
	ranked := []object{
		secret("host", "repo-creds", "https://git.example/", "p"),
		secret("team", "repo-creds", "https://git.example/team", "p"),
		secret("template", "repo-creds", url, "p"),
		secret("own", "repository", url+".git", "p"),
	}
	secrets := []object{
		secret("write", "repository-write", url, "p"),
		secret("anonymous", "repository", url, ""),
		secret("other", "repository", "https://git.example/team", "p"),
	}
	for _, want := range ranked {
		secrets = append(secrets, want)
		c := sourceConverter{importer: &importer{live: &live{repositories: secrets}}}
		if got := c.argoCredentials(url); got != want.ref() {
			t.Errorf("got the Secret %q, want %q", got.name, want.GetName())
		}
	}
}
