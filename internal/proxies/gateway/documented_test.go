package gateway

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestTheDocsListEveryErrorCode(t *testing.T) {
	page, err := os.ReadFile("../../../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| Status | `Fairlead-Error` | Cause and remedy |")
	table, _, _ = strings.Cut(table, "\n\n")
	documented := map[string]bool{}
	for _, row := range regexp.MustCompile(`(?m)^\| [\d, ]+ \|([^|]+)\|`).FindAllStringSubmatch(table, -1) {
		for code := range strings.SplitSeq(row[1], ",") {
			documented[strings.Trim(code, " `")] = true
		}
	}
	sent := gatewayCodes(t)
	maps.Copy(sent, badRequestCodes(t))
	if diff := cmp.Diff(slices.Sorted(maps.Keys(sent)), slices.Sorted(maps.Keys(documented))); diff != "" {
		t.Errorf("Fairlead-Error values (-code +docs):\n%s", diff)
	}
}

// gatewayCodes returns the Code of each Refusal literal in the gateway's source, and the API error codes that
// the gateway passes on in a Refusal.
func gatewayCodes(t *testing.T) map[string]bool {
	files, codes, constants := parseSources(t, "*.go", "slots/*.go"), map[string]bool{}, map[string]ast.Expr{}
	inspect(files, func(spec *ast.ValueSpec) {
		for i, value := range spec.Values {
			constants[spec.Names[i].Name] = value
		}
	})
	add := func(e ast.Expr) {
		if name, ok := e.(*ast.Ident); ok {
			e = constants[name.Name]
		}
		if text := literal(e); text != "" {
			codes[text] = true
		}
	}
	isCode := func(field *ast.KeyValueExpr) bool { key, ok := field.Key.(*ast.Ident); return ok && key.Name == "Code" }
	inspect(files, func(field *ast.KeyValueExpr) {
		if isCode(field) {
			add(field.Value)
		}
	})
	inspect(files, func(clause *ast.CaseClause) {
		inspect(clause.Body, func(field *ast.KeyValueExpr) {
			if _, passedOn := field.Value.(*ast.SelectorExpr); passedOn && isCode(field) {
				inspect(clause.List, func(comparison *ast.BinaryExpr) { add(comparison.Y) })
			}
		})
	})
	return codes
}

// badRequestCodes returns the codes with which the API can reject an order. The gateway passes
// them on.
func badRequestCodes(t *testing.T) map[string]bool {
	functions, codes := map[string][]*ast.FuncDecl{}, map[string]bool{}
	inspect(parseSources(t, "../../../api/server/*.go"), func(f *ast.FuncDecl) { functions[f.Name.Name] = append(functions[f.Name.Name], f) })
	var follow func(name string)
	follow = func(name string) {
		bodies := functions[name]
		delete(functions, name)
		inspect(bodies, func(call *ast.CallExpr) {
			switch f := call.Fun.(type) {
			case *ast.SelectorExpr:
				follow(f.Sel.Name)
				if f.Sel.Name == "BadRequest" {
					codes[literal(call.Args[0])] = true
				}
			case *ast.Ident:
				follow(f.Name)
			}
		})
	}
	follow("readOrder")
	return codes
}

func literal(e ast.Expr) string {
	if l, ok := e.(*ast.BasicLit); ok && l.Kind == token.STRING {
		return strings.Trim(l.Value, `"`)
	}
	return ""
}

func inspect[Root, Node ast.Node](roots []Root, visit func(Node)) {
	for _, root := range roots {
		for n := range ast.Preorder(root) {
			if n, ok := n.(Node); ok {
				visit(n)
			}
		}
	}
}

func parseSources(t *testing.T, patterns ...string) (files []*ast.File) {
	for _, pattern := range patterns {
		names, _ := filepath.Glob(pattern)
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
	}
	return files
}
