package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"iter"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// pageMention matches the path of a page of the manual in a comment. linklint checks that the page exists.
var pageMention = regexp.MustCompile(`docs/([\w/-]+\.md(?:#[\w-]+)?)`)

// section is a table of a page, with the declarations that give its rows.
type section struct {
	title, intro string
	// sources have the form "FILE:NAME". NAME is a struct, a table of values or a constant. "FILE:NAME..." is the
	// constant's whole block.
	sources []string
}

// entry is a documented field or value.
type entry struct {
	// name is the entry's name in Go, if it has one, and key is the name that users see.
	name, key string
	// kind is the type of a field.
	kind    string
	comment *ast.CommentGroup
}

// sourcePage returns a page with a table for each section. An entry without a comment is an error, so that a new
// field or reason cannot be left out. keyTitle names the first column.
func sourcePage(title, keyTitle string, sections []section) (string, error) {
	page := "# " + title + "\n"

	for _, s := range sections {
		page += "\n## " + s.title + "\n\n" + s.intro + "\n" + table(keyTitle, "Description")

		for _, source := range s.sources {
			entries, err := entriesOf(source)
			if err != nil {
				return "", fmt.Errorf("%s: %w", source, err)
			}

			for _, e := range entries {
				if e.comment == nil || e.key == "" {
					return "", fmt.Errorf("%s: %s needs a comment and a value that docgen can read", source, cmp.Or(e.name, e.key))
				}

				page += row(code(e.key)+e.kind, e.description())
			}
		}
	}

	return page, nil
}

// description words the entry's comment for a reader who does not know its Go name.
func (e entry) description() string {
	text := prose(strings.Join(strings.Fields(e.comment.Text()), " "))
	text = pageMention.ReplaceAllString(text, "[$1](../$1)")

	if rest, ok := strings.CutPrefix(text, e.name+" means that "); ok {
		return strings.ToUpper(rest[:1]) + rest[1:]
	}

	if rest, ok := strings.CutPrefix(text, e.name+" "); ok {
		return code(e.key) + " " + rest
	}

	return text
}

// entriesOf returns the entries of the declaration that a source names.
func entriesOf(source string) ([]entry, error) {
	path, name, _ := strings.Cut(source, ":")
	name, wholeBlock := strings.CutSuffix(name, "...")
	positions := token.NewFileSet()

	file, err := parser.ParseFile(positions, path, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	for decl := range nodes[*ast.GenDecl](file) {
		for _, spec := range decl.Specs {
			if t, ok := spec.(*ast.TypeSpec); ok && t.Name.Name == name {
				return fieldsOf(t), nil
			}

			v, ok := spec.(*ast.ValueSpec)
			if !ok || v.Names[0].Name != name {
				continue
			}

			if rows, ok := v.Values[0].(*ast.CompositeLit); ok {
				return rowsOf(rows, ast.NewCommentMap(positions, file, file.Comments)), nil
			}

			if wholeBlock {
				return constantsOf(decl), nil
			}

			return constantsOf(v), nil
		}
	}

	return nil, fmt.Errorf("%s is not declared", name)
}

// fieldsOf returns the named fields of a struct that have a JSON or YAML key.
func fieldsOf(t *ast.TypeSpec) (entries []entry) {
	for field := range nodes[*ast.Field](t) {
		if field.Tag == nil || len(field.Names) == 0 {
			continue
		}

		tag := reflect.StructTag(strings.Trim(field.Tag.Value, "`"))
		key, _, _ := strings.Cut(cmp.Or(tag.Get("json"), tag.Get("yaml")), ",")
		entries = append(entries, entry{name: field.Names[0].Name, key: key, kind: " (" + kindOf(field.Type) + ")", comment: field.Doc})
	}

	return entries
}

// kindOf names a field's type as YAML has it.
func kindOf(t ast.Expr) string {
	name := strings.TrimPrefix(types.ExprString(t), "*")
	if strings.HasPrefix(name, "[]") {
		return "list"
	}

	kinds := map[string]string{
		"string": "string", "bool": "boolean", "int": "number", "float64": "number", "metav1.Duration": "duration", "access.Namespaces": "list",
	}

	return cmp.Or(kinds[name], "object")
}

// constantsOf returns the constants under a node that have a value of their own. The others are described where they are
// defined.
func constantsOf(root ast.Node) (entries []entry) {
	for spec := range nodes[*ast.ValueSpec](root) {
		if values := stringsIn(spec); len(values) > 0 {
			entries = append(entries, entry{name: spec.Names[0].Name, key: values[0], comment: spec.Doc})
		}
	}

	return entries
}

// rowsOf returns the rows of a table whose last column is a string literal, which is the key. The others name a
// constant, and are described there.
func rowsOf(rows *ast.CompositeLit, comments ast.CommentMap) (entries []entry) {
	for _, r := range rows.Elts {
		columns, ok := r.(*ast.CompositeLit)
		if !ok {
			continue
		}

		if values := stringsIn(columns.Elts[len(columns.Elts)-1]); len(values) > 0 {
			e := entry{key: values[0]}
			if groups := comments[r]; len(groups) > 0 {
				e.comment = groups[0]
			}

			entries = append(entries, e)
		}
	}

	return entries
}

// stringsIn returns the string literals under a node, in order.
func stringsIn(root ast.Node) (values []string) {
	for literal := range nodes[*ast.BasicLit](root) {
		if value, err := strconv.Unquote(literal.Value); err == nil {
			values = append(values, value)
		}
	}

	return values
}

// nodes iterates over the nodes of one type under root.
func nodes[Node ast.Node](root ast.Node) iter.Seq[Node] {
	return func(yield func(Node) bool) {
		for n := range ast.Preorder(root) {
			if n, ok := n.(Node); ok && !yield(n) {
				return
			}
		}
	}
}
