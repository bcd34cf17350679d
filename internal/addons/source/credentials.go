package source

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.com/fairlead/internal/pkg/fetch"
)

// chartCredentials reads the credentials for a chart repository from the data of a Secret.
func chartCredentials(data map[string][]byte, repo string) (fetch.Credentials, error) {
	// Secrets created from files usually end in a newline.
	entry := func(key string) string { return strings.TrimRight(string(data[key]), "\r\n") }
	if config, ok := data[corev1.DockerConfigJsonKey]; ok {
		c, err := dockerCredentials(config, registryHost(repo))
		c.CA = entry("ca.crt")
		return c, err
	}
	c := fetch.Credentials{Username: entry("username"), Password: entry("password"), Token: entry("token"), CA: entry("ca.crt")}
	onlyCA := c.CA != "" && c.Header() == ""
	if !onlyCA && c.Token == "" && (c.Username == "" || c.Password == "") {
		return c, errors.New("add the keys username and password, or token, or .dockerconfigjson")
	}
	return c, nil
}

// dockerCredentials returns the entry for host in a Docker config.json.
func dockerCredentials(data []byte, host string) (fetch.Credentials, error) {
	var config struct {
		Auths map[string]struct {
			fetch.Credentials
			Auth          []byte // user:password
			RegistryToken string
		}
	}
	if json.Unmarshal(data, &config) != nil { // the error is dropped because it may quote a secret
		return fetch.Credentials{}, errors.New(".dockerconfigjson is not a valid Docker configuration")
	}
	for _, server := range slices.Sorted(maps.Keys(config.Auths)) {
		if e := config.Auths[server]; registryHost(server) == host {
			if user, password, ok := strings.Cut(string(e.Auth), ":"); ok {
				e.Username, e.Password = user, password
			}
			return fetch.Credentials{Username: e.Username, Password: e.Password, Token: e.RegistryToken}, nil
		}
	}
	return fetch.Credentials{}, fmt.Errorf(".dockerconfigjson has no entry for %s", host)
}

// registryHost returns the host and port of an address, with Docker Hub's aliases unified.
func registryHost(address string) string {
	if _, rest, ok := strings.Cut(address, "://"); ok {
		address = rest
	}
	host, _, _ := strings.Cut(strings.ToLower(address), "/")
	if host == "index.docker.io" || host == "registry-1.docker.io" {
		return "docker.io"
	}
	return host
}
