package source

import (
	"bytes"
	"path"
	"regexp"
	"strings"

	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/render"
)

var (
	templateAction = regexp.MustCompile(`(?s)\{\{.*?\}\}`)
	// templateToken matches a string, or a name together with the character that makes it a variable or field.
	templateToken = regexp.MustCompile("\"(\\\\.|[^\"\\\\])*\"|`[^`]*`|[$.]?\\w+")
)

// constants replace the template functions whose result is random or depends on the time. Functions that mix
// randomness with their input, such as bcrypt, are left alone: their results differ, and so are masked.
var constants = map[string]string{
	"randAlphaNum": `printf "1%v"`, "randAlpha": `printf "a%v"`, "randAscii": `printf "1%v"`, "randNumeric": `printf "1%v"`,
	"randBytes": `printf "AAAA%04v"`, "randInt": "min", "shuffle": "toString",
	"uuidv4": `(print "00000000-0000-4000-8000-000000000000")`, "now": `(toDate "2006" "2020")`,
}

// repeatable returns a chart archive whose templates, and those of its subcharts, use the constants. Helm has no
// way to override a template function. The result is only compared, and never applied. It is the given archive if
// nothing was replaced.
func repeatable(archive []byte) []byte {
	files, changed := chartFiles(archive), false
	for name, data := range files {
		switch {
		case isSubchart(name):
			files[name] = repeatable(data)
		case strings.Contains("/"+name, "/templates/"):
			files[name] = templateAction.ReplaceAllFunc(data, withConstants)
		}
		changed = changed || !bytes.Equal(files[name], data)
	}
	if !changed {
		return archive
	}
	packed, err := files.Archive()
	if err != nil {
		return archive // random values are then masked too
	}
	return packed
}

func withConstants(action []byte) []byte {
	return templateToken.ReplaceAllFunc(action, func(token []byte) []byte {
		if constant, ok := constants[string(token)]; ok {
			return []byte(constant)
		}
		return token
	})
}

// chartFiles unpacks a chart. It returns nil for an invalid archive, which rendering reports.
func chartFiles(archive []byte) folder.ChartFiles {
	unpacked, err := render.Archive(archive)
	if err != nil {
		return nil
	}
	return unpacked.Files()
}

func isSubchart(name string) bool {
	return path.Base(path.Dir(name)) == "charts" && path.Ext(name) == ".tgz"
}
