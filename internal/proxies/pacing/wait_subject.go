package pacing

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	// showablePath matches the start of a path for as long as it consists of short words. Other segments may be secrets.
	showablePath = regexp.MustCompile(`^(/[a-z._]{1,15}\d?)(/[a-z._]{1,15}\d?){0,2}/`)
	keyDigits    = regexp.MustCompile(`^[0-9a-f]{0,4}$`)
)

// Subject is what the refusals of a HostFinding have in common.
type Subject struct {
	// Path is a directory or endpoint. Key holds the first digits of a credential's hash.
	Path string `json:"path,omitempty"`
	Key  string `json:"key,omitempty"`
	// Spares is true if the site serves other sections meanwhile. Lanes tells apart the findings of one pool.
	Spares bool   `json:"spares,omitempty"`
	Lanes  uint32 `json:"lanes,omitempty"`
}

// ShowablePath returns as much of a path as a Subject may have.
func ShowablePath(path string) string {
	return strings.TrimSuffix(showablePath.FindString(path+"/"), "/")
}

// Valid reports whether s may be shown.
func (s *Subject) Valid() bool { return s.Path == ShowablePath(s.Path) && keyDigits.MatchString(s.Key) }

// widen makes the subject of a site's refusals cover another one.
func (s *poolSite) widen(path string, sections Sections) {
	var key string
	if hash := sections[SectionKey]; hash != 0 {
		key = fmt.Sprintf("%04x", hash>>16)
	}

	path = ShowablePath(path)

	if s.subject == nil {
		s.subject = &Subject{Path: path, Key: key, Lanes: s.lanes.hash + uint32(max(s.lanes.level, 0))} // #nosec G115 -- an index
	}

	if s.subject.Key != key {
		s.subject.Key = ""
	}

	for !strings.HasPrefix(path+"/", s.subject.Path+"/") {
		s.subject.Path = s.subject.Path[:strings.LastIndexByte(s.subject.Path, '/')]
	}
}
