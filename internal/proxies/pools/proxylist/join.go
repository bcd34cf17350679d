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
	"strings"
)

// Join returns the text of a list with the entries of both lists, which needs no scheme, and the format that retains
// their attributes. An entry that is in both gets the attributes that it has in added. The attributes in old.Exposed are
// deleted from old.
func Join(old, added *List) (data []byte, layout string, err error) {
	for _, e := range old.Entries {
		maps.DeleteFunc(e.Attributes, func(name, _ string) bool { return old.Exposed[name] })
	}

	wanted := attributesByURL(slices.Concat(old.Entries, added.Entries))

	var text bytes.Buffer

	for _, address := range slices.Sorted(maps.Keys(wanted)) {
		// The empty columns tell a worker of release 0.12.0 that no attribute holds a login.
		row := map[string]string{"url": address, "username": "", "password": ""}
		maps.Copy(row, wanted[address])
		_ = json.NewEncoder(&text).Encode(row) // cannot fail for strings
	}

	layout = formatFor(wanted)

	joined, err := Parse(text.Bytes(), "", layout)
	if err != nil || !maps.EqualFunc(wanted, attributesByURL(joined.Entries), maps.Equal) {
		return nil, "", errors.New("the lists cannot be joined without changing an entry, or are too long; import one file with all entries")
	}

	return text.Bytes(), layout, nil
}

// formatFor returns a format that names the attributes that are not well known, or "" if there are none.
func formatFor(attributesByURL map[string]map[string]string) string {
	names := map[string]bool{}

	for _, attributes := range attributesByURL {
		for name := range attributes {
			names[name] = true
		}
	}

	named := slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(name string) bool { return grantOf(name) == wellKnown })
	if len(named) == 0 {
		return ""
	}

	return "url," + strings.Join(named, ",")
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
