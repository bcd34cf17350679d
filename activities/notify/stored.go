package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"example.com/fairlead/internal/pkg/settingstore"
)

// storedPrefix starts a receiver's key in the settings store. The value has the keys of a receiver's Secret, as JSON.
// It is empty after a removal, so that a worker can tell a removed receiver from one that it has not seen yet.
const storedPrefix = "receiver."

// errRemoved ends the deliveries to a receiver.
var errRemoved = errors.New("the receiver was removed")

// storedData returns the content of the settings store, if there is one.
func (rs *Receivers) storedData() map[string]string {
	if rs == nil || rs.Store == nil || rs.Store.Latest() == nil {
		return nil
	}

	return rs.Store.Latest().Data
}

func (rs *Receivers) storedNames() (names []string) {
	for key, value := range rs.storedData() {
		if name, ok := strings.CutPrefix(key, storedPrefix); ok && value != "" {
			names = append(names, name)
		}
	}

	return names
}

// stored returns a receiver of the settings store. found is false if the Secret of that name applies. rs may be nil.
func (rs *Receivers) stored(ctx context.Context, name string) (r receiver, found bool, err error) {
	text, ok := rs.storedData()[storedPrefix+name]
	if !ok {
		return r, false, nil
	}

	// Without Kubernetes, the named Secret could not be read either, so the stored receiver is better than none.
	named, err := rs.Named(ctx)

	switch {
	case slices.Contains(named, name):
		return r, false, nil
	case text == "" && err != nil:
		return r, true, err
	case text == "":
		return r, true, errRemoved
	}

	var data map[string][]byte
	if json.Unmarshal([]byte(text), &data) != nil { // the error could quote the URL
		return r, true, fmt.Errorf("key %s%s of Secret %s is invalid; remove the receiver, and add it again", storedPrefix, name, rs.Store.Key)
	}

	r, err = parseReceiver(data)
	r.version = text

	return r, true, err
}

func (rs *Receivers) addStored(ctx context.Context, name string, keys map[string][]byte) error {
	named, err := rs.Named(ctx)
	if err != nil {
		return err
	}

	return rs.Store.Update(ctx, false, func(data map[string]string) error {
		if data[storedPrefix+name] != "" || slices.Contains(named, name) {
			return settingstore.ConflictError("entry_exists", "receiver %s exists: remove it, or choose another name", name)
		}

		text, err := json.Marshal(keys)
		data[storedPrefix+name] = string(text)

		return err
	})
}

func (rs *Receivers) removeStored(ctx context.Context, name string) error {
	return rs.Store.Update(ctx, false, func(data map[string]string) error {
		data[storedPrefix+name] = ""

		return nil
	})
}
