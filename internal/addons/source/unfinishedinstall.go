package source

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
)

// This file finds the pre-install hooks that have succeeded in an unfinished install, so that a fix of the install does
// not repeat them.

// InstallLifecycle is that of an install in status.sync.
const InstallLifecycle = "install"

// UnfinishedInstall returns the render of sync, which may be nil. ok is false unless sync is an install, and known has its
// render. It matches the content, because the sync of a recreated Addon has no digest.
func UnfinishedInstall(sync *addons.SyncProgress, known []storage.Render) (_ storage.Render, ok bool) {
	for _, k := range known {
		if sync != nil && sync.Lifecycle == InstallLifecycle && sync.Hash == k.Content {
			return k, true
		}
	}

	return storage.Render{}, false
}

// InstallHasWritten reports whether the unfinished install sync, whose render is pinned, or one that it fixes has begun to write.
func InstallHasWritten(sync *addons.SyncProgress, pinned storage.Render) bool {
	return sync.Writing || sync.Applied || len(pinned.SucceededHooks) > 0
}

// SucceededInstallHooks returns storage.Render.SucceededHooks for a fix of the unfinished install sync, whose render is pinned.
func SucceededInstallHooks(sync *addons.SyncProgress, pinned storage.Render, hash func([]byte) string) map[string]string {
	// Until an install or one that it fixes has begun to write, a fix starts from the beginning.
	if !InstallHasWritten(sync, pinned) {
		return nil
	}

	// With skipHooks, the count is zero.
	all := hooks.At(pinned.Set, manifest.PreInstall)
	ran := all[:min(int(sync.Pre), len(all))]

	// A hook replaces the earlier versions of its object, so a revert to one of those must run.
	out := map[string]string{}
	maps.Copy(out, pinned.SucceededHooks)
	maps.DeleteFunc(out, func(_, id string) bool {
		return slices.ContainsFunc(ran, func(h manifest.Hook) bool { return h.ID().String() == id })
	})

	for _, h := range ran {
		out[HookKey(pinned.Set, h, hash)] = h.ID().String()
	}

	return out
}

// HookKey identifies a hook of set in storage.Render.SucceededHooks. hash must be keyed, because a hook may hold a password.
//
// The key of a Job or Pod covers the data of the Secrets and ConfigMaps that it names, because a new password or script
// changes what it does.
func HookKey(set manifest.Set, h manifest.Hook, hash func([]byte) string) string {
	body, _ := json.Marshal(h.Object.Object) // cannot fail: the object was decoded from JSON
	inputs := slices.Clone(body)

	for _, other := range hooks.At(set, manifest.PreInstall) {
		if hooks.Works(h) && bytes.Contains(body, []byte(strconv.Quote(other.GetName()))) {
			data, _ := json.Marshal([]any{other.Object.Object["data"], other.Object.Object["stringData"], other.Object.Object["binaryData"]})
			inputs = append(inputs, data...)
		}
	}

	return hash(inputs)
}
