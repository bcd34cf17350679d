package cli

import "regexp"

// wholeCommit matches a commit ID that is a word of its own, and so is not part of a link or a name. It also matches
// the digest in an artifact's revision.
var wholeCommit = regexp.MustCompile(`(^|[ (@])(?:([0-9a-f]{7})[0-9a-f]{33}|(sha256:[0-9a-f]{7})[0-9a-f]{57})\b`)

// ShortCommits shortens the commit IDs and digests in a table's cell to 7 digits.
func ShortCommits(cell string) string { return wholeCommit.ReplaceAllString(cell, "$1$2$3") }
