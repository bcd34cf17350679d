package checker

import (
	"errors"
	"io/fs"
	"path"
	"strings"

	"example.com/fairlead/api/addons/definition"
	"example.com/fairlead/internal/gitops/checkout"
)

// definitions are the definition files of a folder.
type definitions struct {
	checkout.Checkout
	// unread are the definitions in subfolders, unless those are read.
	unread []string
}

// readDefinitions reads a folder, which may be missing. Subfolders may also hold manifests and
// values, so a file there counts only if it is a valid definition.
func readDefinitions(files fs.FS, folder string, recursive bool) (*definitions, error) {
	all := &definitions{}
	return all, fs.WalkDir(files, folder, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case name == folder && errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil || name == folder:
			return err
		case strings.HasPrefix(entry.Name(), ".") && entry.IsDir():
			return fs.SkipDir
		case !entry.IsDir() && isYAML(entry.Name()):
			all.add(parse(files, name, entry), path.Dir(name) == folder, recursive)
		}
		return nil
	})
}

func isYAML(name string) bool {
	return !strings.HasPrefix(name, ".") && (path.Ext(name) == ".yaml" || path.Ext(name) == ".yml")
}

func (d *definitions) add(file checkout.File, atTop, recursive bool) {
	switch {
	case atTop || recursive && file.Err == nil:
		d.Files = append(d.Files, file)
	case file.Err == nil:
		d.unread = append(d.unread, file.Path)
	}
}

func parse(files fs.FS, name string, entry fs.DirEntry) checkout.File {
	file := checkout.File{Path: name, Name: strings.TrimSuffix(entry.Name(), path.Ext(name))}
	if !entry.Type().IsRegular() {
		file.Err = errors.New("symbolic links are not followed")
	} else if file.Text, file.Err = fs.ReadFile(files, name); file.Err == nil {
		file.Definition, file.Err = definition.Parse(name, file.Text)
	}
	if file.Err == nil {
		file.Name = file.Definition.Name
	}
	return file
}
