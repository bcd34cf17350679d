package request

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/temporal/wire"
)

// This file compares what an uninstall would delete with a list that a person has seen.

// maxObjectHashes keeps a digest below 4 KB, because it is sent in a query, and an ingress may refuse 8 KB.
const maxObjectHashes = 300

// UninstallPlanner returns the objects that an uninstall of the add-on would now delete or retain.
type UninstallPlanner func(ctx context.Context, addon string) ([]api.PlanItem, error)

// DigestOf identifies the deletions in the plan of an uninstall, in any order. It has a hash for each object, so that a list
// which has only shrunk can be recognized. A long list has a single hash instead. The result is never empty.
func DigestOf(plan []api.PlanItem) string {
	var hashes []string
	for _, item := range deletionsIn(plan) {
		hashes = append(hashes, hashOf(item))
	}

	slices.Sort(hashes)

	digest := strings.Join(hashes, ".")
	if len(hashes) == 0 || len(hashes) > maxObjectHashes {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(digest)))
	}

	return digest
}

// ShortDigest shortens a digest for a title. The result matches only the same list.
func ShortDigest(digest string) string { return shortHash("list " + digest) }

// Unlisted returns a message if the plan of an uninstall deletes an object that the list with this digest lacks, or else "".
// The digest may be a ShortDigest.
func Unlisted(plan []api.PlanItem, digest string) string {
	deleted := deletionsIn(plan)
	listed := strings.Split(digest, ".")

	var added []string

	for _, item := range deleted {
		if !slices.Contains(listed, hashOf(item)) {
			added = append(added, item.Kind+" "+strings.TrimPrefix(item.Namespace+"/"+item.Name, "/"))
		}
	}

	switch now := DigestOf(plan); {
	case len(added) == 0, digest == now, digest == ShortDigest(now):
		return ""
	case len(added) == len(deleted): // a single hash does not tell which objects are new
		return "the objects to delete have changed"
	}

	return "the uninstall would now also delete " + wire.NameList(added, len(added))
}

func deletionsIn(plan []api.PlanItem) []api.PlanItem {
	return slices.DeleteFunc(slices.Clone(plan), func(item api.PlanItem) bool { return item.Action != string(addons.ActionPrune) })
}

// hashOf omits the object's API version, which can change while the object remains.
func hashOf(i api.PlanItem) string {
	return shortHash(i.Group + "/" + i.Kind + "/" + i.Namespace + "/" + i.Name)
}

func shortHash(text string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(text))) }
