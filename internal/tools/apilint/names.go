package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// api maps the directory of each importable package to its exported names, such as "Options.Port", and each name to
// its position.
type api map[string]map[string]string

var (
	// openPackages are meant for other programs, and may export new names.
	openPackages = regexp.MustCompile(`^(api/client|api/[^/]+/v1alpha1|temporal/wire)$`)
	// privateDirs cannot be imported from another module.
	privateDirs = regexp.MustCompile(`^(internal|testdata|vendor|[._].+)$`)
)

// readAPI only parses the files, so it is fast and covers every build constraint.
func readAPI(module fs.FS) (api, error) {
	positions, packages := token.NewFileSet(), map[string][]*ast.File{}
	err := fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && privateDirs.MatchString(entry.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(module, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
		if err == nil && file.Name.Name != "main" {
			packages[path.Dir(name)] = append(packages[path.Dir(name)], file)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the Go files: %w", err)
	}
	found := api{}
	for dir, files := range packages {
		found[dir] = nil
		if !openPackages.MatchString(dir) {
			found[dir] = exportedNames(positions, files)
		}
	}
	return found, nil
}

// walker follows the exported declarations of a package to the unexported types that they expose, because the
// exported fields and methods of those types are frozen too.
type walker struct {
	positions *token.FileSet
	// unvisited has each type's definitions, and its methods in the form of an interface.
	unvisited map[string][]ast.Expr
	names     map[string]string
}

func exportedNames(positions *token.FileSet, files []*ast.File) map[string]string {
	w := walker{positions: positions, unvisited: map[string][]ast.Expr{}, names: map[string]string{}}
	var topLevel []*ast.Field
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			switch d := node.(type) {
			case *ast.FuncDecl:
				function := &ast.Field{Names: []*ast.Ident{d.Name}, Type: d.Type}
				if d.Recv == nil {
					topLevel = append(topLevel, function)
					break
				}
				receiver := typeName(d.Recv.List[0].Type).Name
				w.unvisited[receiver] = append(w.unvisited[receiver], &ast.InterfaceType{Methods: &ast.FieldList{List: []*ast.Field{function}}})
			case *ast.TypeSpec:
				topLevel = append(topLevel, &ast.Field{Names: []*ast.Ident{d.Name}, Type: d.Name})
				w.unvisited[d.Name.Name] = append(w.unvisited[d.Name.Name], d.Type)
			case *ast.ValueSpec:
				topLevel = append(topLevel, &ast.Field{Names: d.Names, Type: d.Type})
			default:
				return true
			}
			return false
		})
	}
	w.members("", topLevel)
	return w.names
}

// members records the exported ones among declarations, fields or methods.
func (w walker) members(prefix string, fields []*ast.Field) {
	for _, field := range fields {
		names := field.Names
		if len(names) == 0 {
			// An embedded type promotes its members even if it is unexported.
			w.visit(prefix, field.Type)
			names = []*ast.Ident{typeName(field.Type)}
		}
		for _, name := range names {
			if !name.IsExported() {
				continue
			}
			w.names[prefix+name.Name] = w.positions.Position(name.Pos()).String()
			if field.Type != nil {
				w.visit(prefix+name.Name+".", field.Type)
			}
		}
	}
}

// visit records the members of the types that an expression mentions. prefix names those of anonymous types.
func (w walker) visit(prefix string, expression ast.Node) {
	ast.Inspect(expression, func(node ast.Node) bool {
		switch e := node.(type) {
		case *ast.StructType:
			w.members(prefix, e.Fields.List)
		case *ast.InterfaceType:
			w.members(prefix, e.Methods.List)
		case *ast.Field: // a parameter, whose name is not a type
			w.visit(prefix, e.Type)
		case *ast.SelectorExpr: // a type of another package
		case *ast.Ident:
			parts := w.unvisited[e.Name]
			delete(w.unvisited, e.Name)
			for _, part := range parts {
				w.visit(e.Name+".", part)
			}
		default:
			return true
		}
		return false
	})
}

// typeName returns the T of *T, pkg.T or T[P], and the blank identifier for any other expression.
func typeName(expression ast.Expr) *ast.Ident {
	switch e := ast.Unparen(expression).(type) {
	case *ast.Ident:
		return e
	case *ast.SelectorExpr:
		return e.Sel
	case *ast.StarExpr:
		return typeName(e.X)
	case *ast.IndexExpr:
		return typeName(e.X)
	case *ast.IndexListExpr:
		return typeName(e.X)
	}
	return ast.NewIdent("_")
}
