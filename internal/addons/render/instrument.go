package render

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"text/template/parse"

	"helm.sh/helm/v3/pkg/chart"
)

// Helm has no way to override a template function. So this file rewrites the templates of a Replay, and lookup, which
// every template can reach, returns the replacement:
//
//	randAlphaNum 8  =>  call (lookup "replay.fairlead" "randAlphaNum" "" "SITE").f 8
//
// SITE is a digest of the function's name and of the action, as the parser prints it: without spacing and comments.

// replayAPI is the apiVersion of those lookups.
const replayAPI = "replay.fairlead"

// instrument rewrites the templates of a chart and its subcharts.
func (r *Replay) instrument(c *chart.Chart) {
	for i, t := range c.Templates {
		c.Templates[i] = &chart.File{Name: t.Name, Data: []byte(r.rewrite(string(t.Data)))}
	}

	for _, sub := range c.Dependencies() {
		r.instrument(sub)
	}
}

// rewrite returns a template whose calls are intercepted. It leaves an invalid template for Helm to report.
func (r *Replay) rewrite(text string) string {
	root := parse.New(replayAPI)
	root.Mode = parse.SkipFuncCheck
	trees := map[string]*parse.Tree{}

	if _, err := root.Parse(text, "", "", trees); err != nil {
		return text
	}

	var definitions strings.Builder

	for name, tree := range trees {
		r.visit(tree.Root, "")

		if tree != root {
			_, _ = fmt.Fprintf(&definitions, "{{define %q}}%s{{end}}", name, tree.Root)
		}
	}

	if rewritten := definitions.String() + root.Root.String(); strings.Contains(rewritten, replayAPI) {
		return rewritten
	}

	return text
}

// visit rewrites the calls in node, which is a part of the given action.
func (r *Replay) visit(node parse.Node, action string) {
	switch n := node.(type) {
	case *parse.ListNode:
		for i := 0; n != nil && i < len(n.Nodes); i++ {
			r.visit(n.Nodes[i], "")
		}
	case *parse.TextNode:
		// The parser has trimmed the space in `{ {{- x }}`, so the brace would be printed as part of a delimiter.
		if text, ok := bytes.CutSuffix(n.Text, []byte("{")); ok {
			n.Text = append(text, `{{"{"}}`...)
		}
	case *parse.ActionNode:
		r.visit(n.Pipe, "")
	case *parse.TemplateNode:
		r.visit(n.Pipe, "")
	case *parse.IfNode:
		r.visitBranch(n.BranchNode)
	case *parse.RangeNode:
		r.visitBranch(n.BranchNode)
	case *parse.WithNode:
		r.visitBranch(n.BranchNode)
	case *parse.PipeNode:
		r.visitPipe(n, action)
	case *parse.ChainNode:
		r.visit(n.Node, action)
	case *parse.IdentifierNode:
		r.intercept(n, action, "(%s)")
	}
}

func (r *Replay) visitBranch(n parse.BranchNode) {
	for _, child := range []parse.Node{n.Pipe, n.List, n.ElseList} {
		r.visit(child, "")
	}
}

// visitPipe rewrites a pipeline. If action is empty, the pipeline is a whole action.
func (r *Replay) visitPipe(pipe *parse.PipeNode, action string) {
	if pipe == nil {
		return
	}

	if action == "" {
		action = pipe.String()
	}

	for _, command := range pipe.Cmds {
		for _, operand := range command.Args[1:] {
			r.visit(operand, action)
		}

		switch function, ok := command.Args[0].(*parse.IdentifierNode); {
		case !ok:
			r.visit(command.Args[0], action)
		case function.Ident == "tpl" && len(command.Args) > 1 && !r.SkipTpl:
			// A template in the chart's values or files is rewritten when it is used.
			operand := parse.CommandNode{Args: command.Args[1:2]}
			command.Args[1] = parse.NewIdentifier("(" + interception("tpl", "tpl") + " " + operand.String() + ")")
		default:
			r.intercept(function, action, "%s")
		}
	}
}

// intercept replaces the name of a function with the start of a call, in the given format. A render that is applied
// intercepts no more than it must.
func (r *Replay) intercept(function *parse.IdentifierNode, action, format string) {
	name := function.Ident
	if name != "now" && name != "len" && !generator.MatchString(name) && !transformer.MatchString(name) {
		return
	}

	site := fmt.Sprintf("%x", sha256.Sum256([]byte(name+" "+action)))
	isConstant := r.Constants && generator.MatchString(name)

	if r.StandIns || isConstant || name == "now" || r.Values[site] != nil {
		function.Ident = fmt.Sprintf(format, interception(name, site))
	}
}

func interception(function, site string) string {
	return fmt.Sprintf(`call (lookup %q %q "" %q).f`, replayAPI, function, site)
}
