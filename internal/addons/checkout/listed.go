package checkout

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file puts the digest of the objects that a proposed uninstall deletes into its commit message. Those are one cluster's
// objects, so the digest names the proposing GitSync by its UID.

const (
	objectsTrailer = UninstallTrailer + "-Objects"
	objectsMark    = " [Objects: "
)

var digestPattern = regexp.MustCompile(`[0-9a-f.]+`)

// ObjectsTrailer returns the line that follows the UninstallTrailer of the named add-on.
func ObjectsTrailer(g *addons.GitSync, name, digest string) string {
	return objectsTrailer + ": " + name + " " + identityOf(g) + " " + digest + "\n"
}

// ObjectsMark returns the form of that line that directly follows an UninstallMark.
func ObjectsMark(g *addons.GitSync, digest string) string {
	return objectsMark + identityOf(g) + " " + digest + "]"
}

// ListedObjects returns the digest that g has put into a commit message for the named add-on, or "". It may be on any line,
// because a squash moves and indents it. A trailer takes precedence over a mark, whose digest is shortened.
func ListedObjects(g *addons.GitSync, name, message string) string {
	for _, prefix := range []string{objectsTrailer + ": " + name + " ", UninstallMark(name) + objectsMark} {
		if _, rest, found := strings.Cut(message, prefix+identityOf(g)); found {
			return digestPattern.FindString(rest)
		}
	}

	return ""
}

func identityOf(g *addons.GitSync) string { return fmt.Sprintf("%.4x", sha256.Sum256([]byte(g.UID))) }
