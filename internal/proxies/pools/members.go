package pools

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"strings"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools/proxylist"
)

// This file, with members_*.go, chooses the rules by which a pool reads its proxy list, and names its members. The
// pool's workflow and the preview of an import share it.

// Members returns the entries that the pool does not exclude, by the name of their member. The name is derived from the
// entry's scheme, address and user name, so a new password updates a member in place. If several entries share
// all three, their names also depend on the password, because some vendors select the exit address by password
// alone.
func Members(pool *crawl.ProxyPool, entries []proxylist.Entry) map[string]*proxylist.Entry {
	identity := func(e proxylist.Entry) string { return fmt.Sprintln(e.Scheme, e.Host, e.Port, e.Username) }
	uses := map[string]int{}
	for _, e := range entries {
		uses[identity(e)]++
	}
	members := make(map[string]*proxylist.Entry, len(entries))
	for i, e := range entries {
		id := identity(e)
		if uses[id] > 1 {
			id += e.Password
		}
		quoted, _ := json.Marshal(id) // cannot fail for a string
		if name := pool.Name + "-" + MemberHash(quoted); !pool.Excludes(name, e.Host, e.Port) {
			members[name] = &entries[i]
		}
	}
	return members
}

// MemberHash returns a 50-bit hash that is valid in names and labels. The names of list members contain this hash, so
// changing how it is computed would replace the members of every list.
func MemberHash(data []byte) string {
	sum := sha256.Sum256(data)
	return strings.ToLower(base32.HexEncoding.EncodeToString(sum[:])[:10])
}
