package proxylist

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
)

// Join returns the text of a list with the entries of both lists, which needs no format or scheme. An entry that
// is in both gets the attributes that it has in added.
func Join(old, added *List) ([]byte, error) {
	wanted := attributesByURL(slices.Concat(old.Entries, added.Entries))

	var text bytes.Buffer

	for _, address := range slices.Sorted(maps.Keys(wanted)) {
		// The empty columns say that no attribute holds a login.
		row := map[string]string{"url": address, "username": "", "password": ""}
		maps.Copy(row, wanted[address])
		_ = json.NewEncoder(&text).Encode(row) // cannot fail for strings
	}

	joined, err := Parse(text.Bytes(), "")
	if err != nil || !maps.EqualFunc(wanted, attributesByURL(joined.Entries), maps.Equal) {
		return nil, errors.New("the lists cannot be joined without changing an entry, or are too long; import one file with all entries")
	}

	return text.Bytes(), nil
}

func attributesByURL(entries []Entry) map[string]map[string]string {
	all := map[string]map[string]string{}

	for _, e := range entries {
		u := url.URL{Scheme: e.Scheme, Host: net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))}
		if e.Username+e.Password != "" {
			u.User = url.UserPassword(e.Username, e.Password)
		}

		all[u.String()] = e.Attributes
	}

	return all
}
