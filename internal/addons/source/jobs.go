package source

import (
	"context"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/manifest"
)

// This file has the stages that run in a child process and need nothing from their parent. The others are in
// buildjob.go, substitutejob.go and render/chartjob.go.

type noAsk = isolate.Ask[isolate.None, isolate.None]

var patchJob = isolate.Register(isolate.Job[patchInput, patchOutput, isolate.None, isolate.None]{
	Name: "apply spec.patches and spec.images", Run: runPatches,
})

// jsonSet is a set that survives JSON.
type jsonSet manifest.Set

func (s jsonSet) MarshalJSON() ([]byte, error) { return manifest.Encode(manifest.Set(s)) }

func (s *jsonSet) UnmarshalJSON(data []byte) error {
	set, err := manifest.Decode(data)
	*s = jsonSet(set)

	return err
}

type patchInput struct {
	Set     jsonSet
	Patches []addons.Patch
	Images  []addons.Image
}

type patchOutput struct {
	Set  jsonSet
	Uses []harmgate.PatchUse
}

func runPatches(ctx context.Context, in patchInput, _ noAsk) (patchOutput, error) {
	set, uses, err := folder.Patch(ctx, manifest.Set(in.Set), in.Patches)
	if err == nil {
		set, err = folder.Images(ctx, set, in.Images)
	}

	if err != nil {
		return patchOutput{}, err
	}

	return patchOutput{jsonSet(set), uses}, nil
}
