package pool

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

// maxAddresses limits how many added, and how many removed addresses a status names.
const maxAddresses = 20

// describeChange names the addresses of the members that the loaded list adds and removes.
func (s *snapshot) describeChange() string {
	var added, removed []string

	missing := maps.Clone(s.source.wanted)

	for i := range s.members {
		m := &s.members[i]

		switch _, listed := missing[m.Name]; {
		case leaving(m):
		case listed:
			delete(missing, m.Name)
		case m.Spec.Endpoint != nil:
			removed = append(removed, net.JoinHostPort(m.Spec.Endpoint.Host, strconv.Itoa(int(m.Spec.Endpoint.Port))))
		}
	}

	for _, m := range missing {
		added = append(added, net.JoinHostPort(m.entry.Host, strconv.Itoa(int(m.entry.Port))))
	}

	return strings.Trim(nameAddresses("added", added)+"; "+nameAddresses("removed", removed), "; ")
}

func nameAddresses(verb string, addresses []string) string {
	slices.Sort(addresses)

	switch more := len(addresses) - maxAddresses; {
	case len(addresses) == 0:
		return ""
	case more > 0:
		return fmt.Sprintf("%s %s and %d more", verb, strings.Join(addresses[:maxAddresses], ", "), more)
	}

	return verb + " " + strings.Join(addresses, ", ")
}
