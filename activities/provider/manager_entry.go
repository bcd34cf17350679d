package provider

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
)

// fields lists the fields of a ProviderSpec that each type uses, besides name and type.
var fields = map[string][]string{
	api.ProviderHetzner: {"credential", "locations", "sshKeys", "allowedClients", "allowDestinations", "endpoint"},
	api.ProviderEC2:     {"credential", "accessKeyID", "machineCredentials", "region", "subnets", "allowedClients", "allowDestinations", "endpoint"},
	api.ProviderGCP:     {"credential", "machineCredentials", "project", "allowedClients", "allowDestinations", "endpoint"},
	api.ProviderOwn:     {"addresses", "allowDestinations"},
}

var (
	// awsKeyLine matches the only lines of a credentials file that are stored. Others can name commands and files.
	awsKeyLine = regexp.MustCompile(`^(?i:aws_access_key_id|aws_secret_access_key|aws_session_token)[ \t]*=[ \t]*[!-~]+$`)
	// hetznerToken does not match a path.
	hetznerToken = regexp.MustCompile(`^[-\w]+$`)
)

// settings has the fields of every type's block in the providers file.
type settings struct {
	Region            string   `json:"region,omitempty"`
	Project           string   `json:"project,omitempty"`
	TokenFile         string   `json:"tokenFile,omitempty"`
	CredentialsFile   string   `json:"credentialsFile,omitempty"`
	Locations         []string `json:"locations,omitempty"`
	SSHKeys           []string `json:"sshKeys,omitempty"`
	Subnets           []string `json:"subnets,omitempty"`
	AllowedClients    []string `json:"allowedClients,omitempty"`
	Endpoint          string   `json:"endpoint,omitempty"`
	StateDir          string   `json:"stateDir,omitempty"`
	Exits             []string `json:"exits,omitempty"`
	AllowDestinations []string `json:"allowDestinations,omitempty"`
}

// entryOf returns a provider's entry, and the content of its credential file, which may be "".
func entryOf(spec api.ProviderSpec, credentialFile, stateDir string) (entry *yaml.Node, credential string, err error) {
	credential = fileutil.Token([]byte(spec.Credential))
	if err := cmp.Or(checkFields(spec), checkIdentity(spec, credential != "")); err != nil {
		return nil, "", err
	}
	kind := spec.Type
	s := settings{
		Region: spec.Region, Project: spec.Project, Locations: spec.Locations, SSHKeys: spec.SSHKeys, Subnets: spec.Subnets,
		AllowedClients: asCIDRs(spec.AllowedClients), Endpoint: spec.Endpoint, Exits: spec.Addresses, AllowDestinations: spec.AllowDestinations,
	}
	switch {
	case spec.MachineCredentials:
	case kind == api.ProviderOwn:
		kind = typeProcess
		s.StateDir = stateDir
	case kind == api.ProviderHetzner:
		s.TokenFile = credentialFile
		if len(s.Locations) == 0 {
			s.Locations = []string{"fsn1", "nbg1", "hel1"}
		}
		if !hetznerToken.MatchString(credential) {
			err = settingstore.FieldError("credential", "the credential must be only the API token")
		}
	case kind == api.ProviderEC2:
		s.CredentialsFile = credentialFile
		credential, err = awsCredentials(spec.AccessKeyID, credential)
	case kind == api.ProviderGCP:
		var project string
		project, err = projectOfKey(credential)
		s.Project = cmp.Or(s.Project, project)
		s.CredentialsFile = credentialFile
	}
	if err != nil {
		return nil, "", err
	}
	entry, err = settingstore.YAMLNode(map[string]string{"name": spec.Name, "type": kind})

	block, blockErr := settingstore.YAMLNode(map[string]settings{kind: s})
	if err := cmp.Or(err, blockErr); err != nil {
		return nil, "", err
	}
	entry.Content = append(entry.Content, block.Content...)
	return entry, credential, nil
}

func checkFields(spec api.ProviderSpec) error {
	switch {
	case len(validation.IsDNS1123Label(spec.Name)) > 0:
		return settingstore.FieldError("name", "the name must have up to 63 lowercase letters, digits and hyphens")
	case fields[spec.Type] == nil:
		return settingstore.InvalidError("the type must be hetzner, ec2, gcp or own; add other types to the providers file")
	case spec.Type == api.ProviderOwn && len(spec.Addresses) == 0:
		return errNoAddresses
	}
	var given map[string]json.RawMessage
	text, _ := json.Marshal(spec) // #nosec G117 -- only the keys are used
	_ = json.Unmarshal(text, &given)
	for field := range given {
		if field != "name" && field != "type" && !slices.Contains(fields[spec.Type], field) {
			return settingstore.InvalidError("the type %s has no setting %s; it has %s", spec.Type, field, strings.Join(fields[spec.Type], ", "))
		}
	}
	return nil
}

// checkIdentity ensures that a cloud gets the server's own credentials only on request, and only at its real endpoint.
func checkIdentity(spec api.ProviderSpec, hasCredential bool) error {
	switch {
	case spec.MachineCredentials && (hasCredential || spec.AccessKeyID != "" || spec.Endpoint != ""):
		return settingstore.InvalidError("machineCredentials excludes a credential, an access key and an endpoint")
	case !spec.MachineCredentials && !hasCredential && spec.Type != api.ProviderOwn:
		return settingstore.FieldError("credential", "the credential is missing or empty")
	}
	return nil
}

// awsCredentials returns a credentials file from a key's ID and secret, or else from the text of such a file.
func awsCredentials(keyID, credential string) (string, error) {
	lines := strings.Split(credential, "\n")
	if keyID != "" {
		lines = []string{"aws_access_key_id = " + keyID, "aws_secret_access_key = " + credential}
	}
	file := "[default]\n"
	profiles := 0
	for _, line := range lines {
		line = strings.TrimSpace(line)
		switch {
		case awsKeyLine.MatchString(line):
			file += line + "\n"
		case line == "", line[0] == '#', line[0] == ';':
		case line[0] == '[' && profiles == 0:
			profiles++
		default:
			return "", settingstore.InvalidError("give accessKeyID (--access-key-id) and its secret, or a credentials file with one profile " +
				"that has only aws_access_key_id, aws_secret_access_key and aws_session_token")
		}
	}
	return file, nil
}

// projectOfKey accepts only the key of a service account. The other types of credential name files, commands or URLs
// that the server would read.
func projectOfKey(credential string) (string, error) {
	var key struct {
		Type    string `json:"type"`
		Project string `json:"project_id"`
	}
	if json.Unmarshal([]byte(credential), &key) != nil || key.Type != "service_account" {
		return "", settingstore.FieldError("credential", "the credential must be the JSON key of a service account; for another type, set credentialsFile in the providers file")
	}
	return key.Project, nil
}

func asCIDRs(clients []string) (cidrs []string) {
	for _, client := range clients {
		if address, err := netip.ParseAddr(client); err == nil {
			client = fmt.Sprintf("%s/%d", address, address.BitLen())
		}
		cidrs = append(cidrs, client)
	}
	return cidrs
}
