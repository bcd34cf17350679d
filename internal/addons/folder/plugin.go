package folder

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"

	"example.com/fairlead/internal/addons/manifest"
)

// checkPluginEntry checks a plugin configuration, given inline or as a file name.
func (in inspector) checkPluginEntry(entry string) error {
	if strings.ContainsAny(entry, ":\n") {
		if err := in.requireLocal(entry); err != nil {
			return err
		}
		return in.checkPluginFile("inline configuration", []byte(entry))
	}
	if path.IsAbs(entry) {
		return fmt.Errorf("%s: %w", entry, errOutside)
	}
	name := path.Join(in.dir, entry)
	at, info, err := in.tree.resolve(name)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return fmt.Errorf("%s is a folder, whose output cannot be inspected before it runs: name the files", entry)
	}
	data, err := in.tree.file(at)
	if err != nil {
		return err
	}
	return in.checkPluginFile(entry, data)
}

func (in inspector) checkPluginFile(name string, data []byte) error {
	if err := in.fsys.checkAliases(data); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	documents, err := manifest.Values(name, data)
	if err != nil {
		return err
	}
	for _, document := range documents {
		if err := in.checkPlugin(document); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// checkPlugin accepts only built-in plugins that read nothing outside the repository.
func (in inspector) checkPlugin(value any) error {
	fields, ok := value.(map[string]any)
	if !ok {
		return errors.New("not a plugin configuration")
	}
	if items, isList := fields["items"].([]any); isList {
		for _, item := range items {
			if err := in.checkPlugin(item); err != nil {
				return err
			}
		}
		return nil
	}
	if fields["apiVersion"] != konfig.BuiltinPluginApiVersion {
		return fmt.Errorf("%v would run a program or container: kustomize plugins are not supported, only those with apiVersion %s",
			fields["kind"], konfig.BuiltinPluginApiVersion)
	}
	if fields["kind"] == "HelmChartInflationGenerator" {
		return errChart
	}
	return in.checkPaths(fields)
}
