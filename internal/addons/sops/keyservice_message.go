package sops

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// MasterKey is an entry in the metadata of a SOPS file: a master key, and the data key that is encrypted with it.
type MasterKey struct {
	// Type is the name of the list that holds the entry, such as kms or pgp.
	Type string
	// Fields are those of the entry, such as arn and enc. The encryption context of AWS KMS is flattened, as in
	// context__map_team.
	Fields map[string]string
}

// keyType describes a member of the message MasterKey in sops's keyservice/keyservice.proto.
type keyType struct {
	name   string
	number protowire.Number
	// fields are the names that files use for the member's fields, in the order of their numbers.
	fields []string
}

const contextField = "context__map_"

var keyTypes = map[string]keyType{
	"kms":      {"AWS KMS", 1, []string{"arn", "role", contextField, "aws_profile"}},
	"pgp":      {"PGP", 2, []string{"fp"}},
	"gcp_kms":  {"GCP KMS", 3, []string{"resource_id"}},
	"azure_kv": {"Azure Key Vault", 4, []string{"vault_url", "name", "version"}},
	"hc_vault": {"HashiCorp Vault", 5, []string{"vault_address", "engine_path", "key_name"}},
	"age":      {"age", 6, []string{"recipient"}},
	"hckms":    {"Huawei Cloud KMS", 7, []string{"key_id"}},
}

// Provider returns a name such as "AWS KMS", or "" if the type is unknown.
func (k MasterKey) Provider() string { return keyTypes[k.Type].name }

// String identifies the master key.
func (k MasterKey) String() string {
	words := []string{k.Provider(), "key"}
	for _, field := range keyTypes[k.Type].fields {
		if k.Fields[field] != "" {
			words = append(words, k.Fields[field])
		}
	}
	return strings.Join(words, " ")
}

// request encodes the DecryptRequest for a key of a known type.
func (k MasterKey) request() []byte {
	var member []byte
	var number protowire.Number
	for _, field := range keyTypes[k.Type].fields {
		number++
		if field != contextField {
			member = appendField(member, number, k.Fields[field])
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(k.Fields)) {
			if short, ok := strings.CutPrefix(name, contextField); ok {
				entry := appendField(appendField(nil, 1, short), 2, k.Fields[name])
				member = appendField(member, number, entry)
			}
		}
	}
	key := appendField(nil, keyTypes[k.Type].number, member)
	return appendField(appendField(nil, 1, key), 2, k.Fields["enc"])
}

func appendField[T string | []byte](message []byte, number protowire.Number, value T) []byte {
	if len(value) == 0 {
		return message
	}
	return protowire.AppendBytes(protowire.AppendTag(message, number, protowire.BytesType), []byte(value))
}

// plaintextOf decodes a DecryptResponse.
func plaintextOf(response []byte) ([]byte, error) {
	number, kind, n := protowire.ConsumeTag(response)
	if number == 1 && kind == protowire.BytesType {
		if plain, _ := protowire.ConsumeBytes(response[n:]); len(plain) > 0 {
			return plain, nil
		}
	}
	return nil, errors.New("the response holds no key")
}
