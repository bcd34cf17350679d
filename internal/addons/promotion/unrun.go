package promotion

import (
	"crypto/sha256"
	"encoding/binary"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/mask"
)

// PartID returns the Field.Part of an object or container, given as kind/name.
func PartID(name string) uint32 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint32(sum[:])
}

// requireRun lowers the standing of an edit that has soaked in version i, unless a pod ran it for the whole soak. It
// never raises one, so an edit that no pod runs still waits for its release's soak.
func (d *evidence) requireRun(f finding, i int) finding {
	if f.InputOf == 0 || f.ranHere || f.standing >= untested {
		return f
	}

	end := d.Report.Time
	if !d.isRunning(i) && i+1 < len(d.versions) {
		end = d.versions[i+1].At.Time
	}

	for _, u := range d.theirs.Unrun {
		part := PartID(mask.GeneratedSuffix.ReplaceAllString(u.Input, ""))
		sameObject := part == f.InputOf || part == d.paired[f.InputOf] || u.Input == addons.AnyInput

		switch {
		case !sameObject, u.From.After(d.versions[i].At.Time):
		case u.Until != nil && end.Sub(u.Until.Time) >= d.Soak:
		case u.Until != nil && d.isRunning(i):
			f.standing = soaking
			f.soakEnds = u.Until.UTC().Add(d.Soak + time.Second)
		default:
			f.standing = max(f.standing, untested)
			f.idle = strings.Replace(u.Workload, addons.AnyInput, "some workloads", 1)
		}
	}

	return f
}
