package sops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"

	"example.com/fairlead/internal/pkg/fetch"
)

const typeAge = "age"

var keyEntry = regexp.MustCompile(`^((?:key_groups__list_(\d+)__map_)?(\w+?)__list_\d+)__map_(.+)$`)

// Keys are the means to decrypt files, in the order in which they are tried.
type Keys []Key

// Key is a set of age identities, or a key service.
type Key interface {
	// unwrap returns the secret of a key group: the file's data key, or one share of it.
	unwrap(group []MasterKey) ([]byte, error)
}

// Service returns a Key that sends requests to a key service until ctx ends.
func Service(ctx context.Context, client *ServiceClient) Key { return service{ctx, client} }

type service struct {
	ctx    context.Context
	client *ServiceClient
}

func (s service) unwrap(group []MasterKey) ([]byte, error) {
	secret, err := s.client.Decrypt(s.ctx, group)
	if err != nil {
		// The protocol reports a provider's outage and a missing permission alike. Neither needs a new commit.
		return nil, fetch.Temporary("%w", err)
	}
	return secret, nil
}

type identities []age.Identity

func (ids identities) unwrap(group []MasterKey) ([]byte, error) {
	var recipients, providers []string
	for _, key := range group {
		if key.Type != typeAge {
			providers = append(providers, key.Provider())
			continue
		}
		recipients = append(recipients, key.Fields["recipient"])
		if plain, err := age.Decrypt(armor.NewReader(strings.NewReader(key.Fields["enc"])), ids...); err == nil {
			return io.ReadAll(io.LimitReader(plain, 2*dataKeyBytes))
		}
	}
	if len(recipients) == 0 {
		return nil, fmt.Errorf("it is encrypted for %s, and only age is supported without a key service; set decryption.keyService, or add an age recipient with `sops updatekeys`",
			strings.Join(slices.Compact(providers), " and "))
	}
	return nil, fmt.Errorf("no age key matches its recipients %s", strings.Join(recipients, ", "))
}

// dataKey returns the AES key of a file's values. With several key groups, each holds one share of that key, and
// shamir_threshold shares are required.
func (k Keys) dataKey(meta metadata) ([]byte, error) {
	groups := meta.keyGroups()
	if len(groups) == 0 {
		return nil, errors.New("its sops section lists no key of a known type")
	}
	required := len(groups)
	if threshold, _ := strconv.Atoi(meta["shamir_threshold"]); threshold > 1 && len(groups) > 1 {
		required = threshold
	}
	shares, err := k.shares(groups, required)
	switch {
	case err != nil && len(groups) > 1:
		return nil, fmt.Errorf("%d of its %d key groups are required, and %d can be decrypted: %w", required, len(groups), len(shares), err)
	case err != nil:
		return nil, err
	case len(groups) > 1:
		return combine(shares)
	}
	return shares[0], nil
}

// shares decrypts the required number of groups. It tries each Key on all groups before the next Key, so that a key
// service receives only the requests that are needed.
func (k Keys) shares(groups [][]MasterKey, required int) (shares [][]byte, _ error) {
	failures := make([]error, len(groups))
	for i, key := range k {
		for j, group := range groups {
			if i > 0 && failures[j] == nil {
				continue
			}
			var share []byte
			share, failures[j] = key.unwrap(group)
			if failures[j] == nil {
				shares = append(shares, share)
			}
			if len(shares) == required {
				return shares, nil
			}
		}
	}
	return shares, cmp.Or(errors.Join(failures...), errors.New("it lists too few keys"))
}

// keyGroups returns the master keys by group. A file without key_groups has one group. As in sops, age and PGP keys
// come first, because they need no network.
func (m metadata) keyGroups() (groups [][]MasterKey) {
	byGroup := map[string][]MasterKey{}

	entries := map[string]map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(m)) {
		match := keyEntry.FindStringSubmatch(name)
		if match == nil {
			continue
		}
		entry, group, field := match[1], match[2], match[4]
		if entries[entry] == nil {
			entries[entry] = map[string]string{}
			if key := (MasterKey{Type: match[3], Fields: entries[entry]}); key.Provider() != "" {
				byGroup[group] = append(byGroup[group], key)
			}
		}
		entries[entry][field] = m[name]
	}
	priority := map[string]int{typeAge: -2, "pgp": -1}
	for _, name := range slices.Sorted(maps.Keys(byGroup)) {
		slices.SortStableFunc(byGroup[name], func(a, b MasterKey) int { return priority[a.Type] - priority[b.Type] })
		groups = append(groups, byGroup[name])
	}
	return groups
}
