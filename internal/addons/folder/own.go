package folder

import (
	"path"
	"regexp"
	"slices"

	"example.com/fairlead/internal/addons/manifest"
)

// objectLine matches a field that every manifest has and no definition does. It spares most files a second parse.
var objectLine = regexp.MustCompile(`(?m)^kind:`)

// configuresAddon reports whether a file is one of the add-on's values files, or a definition. These may be next
// to the manifests. A definition is recognized by its content, because a render without a GitSync has no path
// for it. A file that holds a Kubernetes object is always a manifest.
func (t *tree) configuresAddon(name string, data []byte) bool {
	if !t.isValuesFile(name) && objectLine.Match(data) {
		return false
	}
	documents, err := manifest.Values(name, data)
	var fields map[string]any
	if len(documents) > 0 {
		fields, _ = documents[0].(map[string]any)
	}
	if fields["apiVersion"] != nil && fields["kind"] != nil {
		return false
	}

	hasSource := fields["helm"] != nil || fields["git"] != nil || fields["oci"] != nil
	isDefinition := err == nil && len(documents) == 1 && fields["name"] != nil && hasSource

	return isDefinition || t.isValuesFile(name)
}

// fileConfiguresAddon is configuresAddon for a file that has not been read. It neither decrypts the file nor
// counts it towards the limits. The build reports an unreadable file.
func (t *tree) fileConfiguresAddon(name string) bool {
	data, err := ReadFile(t.ctx, t.files, name)
	return err == nil && t.configuresAddon(name, data)
}

func (t *tree) isValuesFile(name string) bool {
	return slices.ContainsFunc(t.valuesFiles, func(file string) bool { return path.Clean(file) == name })
}
