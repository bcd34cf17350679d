package definition

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"

	yaml3 "go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/sets"
)

// maxClusters limits the entries of a clusters file, because a check resolves each definition for all of them.
const maxClusters = 1000

// maxDefaults limits the defaults of all entries together, because each entry has a copy.
const maxDefaults = 500_000

// variableName is the name of a cluster's variable, as a regular expression.
const variableName = `[_A-Za-z][-_A-Za-z0-9]*`

var (
	clusterNameForm     = regexp.MustCompile(`^[a-zA-Z0-9]([-._a-zA-Z0-9]{0,61}[a-zA-Z0-9])?$`)
	clusterVariableForm = regexp.MustCompile(`^` + variableName + `$`)
)

// Clusters is a parsed clusters file. It is safe for concurrent use.
type Clusters struct {
	File string
	// Err is set if the file as a whole is unusable. All is then empty.
	Err error
	All []Cluster

	// values has, for each variable, the scalars that a valid entry gives it.
	values map[string]sets.Set[string]
	// booleans names the variables that are true or false anywhere in the file. A selector may use either value, so that
	// the last cluster can switch one off.
	booleans sets.Set[string]
	// mentioned has every key and scalar of the invalid entries. A selector may use those, so that one cluster's mistake
	// does not invalidate the definitions in the others.
	mentioned sets.Set[string]
}

// Cluster is one entry of a clusters file.
type Cluster struct {
	// Name is empty if the entry has no valid name.
	Name string
	// KubeVersion and APIVersions describe the cluster to a render that has no access to it.
	KubeVersion string
	APIVersions []string
	// Err is set if the entry is invalid.
	Err error

	// variables has decoded JSON values. It includes the defaults and the name.
	variables map[string]any
}

// Text returns the value of a variable as JSON. c may be nil, and then has no variables.
func (c *Cluster) Text(variable string) string {
	text, _ := json.Marshal(cmp.Or(c, &Cluster{}).variables[variable]) // the value was decoded from JSON
	return string(text)
}

// clusterEntry is the schema of a Cluster.
type clusterEntry struct {
	Name        string          `json:"name"`
	Variables   json.RawMessage `json:"variables"`
	KubeVersion string          `json:"kubeVersion"`
	APIVersions []string        `json:"apiVersions"`
}

// ParseClusters parses and validates a clusters file. A mistake is reported in the result, as file:line: cause.
func ParseClusters(file string, data []byte) *Clusters {
	c := &Clusters{File: file, values: map[string]sets.Set[string]{}, booleans: sets.New[string](), mentioned: sets.New[string]()}

	doc, err := readDocument(file, data, clustersFormat)
	if err == nil {
		err = checkClustersFile(file, doc)
	}

	if err != nil {
		c.Err = err
		return c
	}

	top, _ := doc.value.(map[string]any)
	defaults, _ := top["defaults"].(map[string]any)
	entries, _ := top["clusters"].([]any)
	list := entriesOf(doc.node)["clusters"]
	c.learnBooleans(defaults)

	for i, value := range entries {
		node := itemOf(list, i)
		cluster := parseCluster(file, fmt.Sprintf("clusters[%d]", i), node, value, defaults)

		// Neither entry may win, because each can be the one with the mistyped name.
		if first := c.Find(cluster.Name); first != nil {
			cluster.Err = fmt.Errorf("%s:%d: cluster %s is listed twice", file, node.Line, cluster.Name)
			first.Err = cluster.Err
		}

		c.All = append(c.All, cluster)
		c.learn(cluster, []any{value, defaults})
	}

	return c
}

// Find returns the first entry with the given name, or nil.
func (c *Clusters) Find(name string) *Cluster {
	i := slices.IndexFunc(c.All, func(cluster Cluster) bool { return cluster.Name == name })
	if i < 0 || name == "" {
		return nil
	}

	return &c.All[i]
}

// checkClustersFile validates everything but the entries.
func checkClustersFile(file string, doc *document) error {
	found := newProblems(file)
	top, _ := doc.value.(map[string]any)
	entryOf := indexEntries(doc.node)

	for name := range top {
		if key, _ := entryOf(name); name != "clusters" && name != "defaults" {
			found.addAt(key, "unknown field %q: a clusters file has only clusters and defaults", name)
		}
	}

	defaultValues, _ := top["defaults"].(map[string]any)

	switch entries, _ := top["clusters"].([]any); {
	case len(entries) == 0:
		found.addAt(doc.node, "clusters must be a list with an entry for each cluster")
	case len(entries) > maxClusters:
		found.addAt(doc.node, "clusters has %d entries; the limit is %d", len(entries), maxClusters)
	case len(entries)*len(defaultValues) > maxDefaults:
		found.addAt(doc.node, "defaults gives %d clusters %d variables each; the limit is %d in all", len(entries), len(defaultValues), maxDefaults)
	}

	found.checkKeys(doc.node)

	if doc.node.Kind == yaml3.MappingNode {
		found.checkMergeKey(doc.node)
	}

	if defaults := entriesOf(doc.node)["defaults"]; defaults != nil {
		found.lines[""] = defaults.Line
		found.checkDuplicates(defaults)
		found.checkMergeKeys(defaults)
		found.checkUnicodeSpaces(defaults)
		found.check("defaults", defaults, top["defaults"], reflect.TypeFor[json.RawMessage]())
		found.checkVariables(defaults, top["defaults"])
	}

	return found.err()
}

func parseCluster(file, field string, node *yaml3.Node, value any, defaults map[string]any) (c Cluster) {
	found := newProblems(file)
	found.lines[field] = node.Line
	found.checkDuplicates(node)
	found.checkMergeKeys(node)
	found.checkUnicodeSpaces(node)
	found.check(field, node, value, reflect.TypeFor[clusterEntry]())

	fields, _ := value.(map[string]any)
	found.checkVariables(entriesOf(node)["variables"], fields["variables"])

	// A field of the wrong type has been reported, and remains empty.
	var e clusterEntry

	text, _ := json.Marshal(fields)
	_ = json.Unmarshal(text, &e)

	if !clusterNameForm.MatchString(e.Name) {
		found.add(field+".name", "%s.name is %s: use up to 63 letters, digits, dashes, dots and underscores", field, quoted(e.Name))
		e.Name = ""
	}

	c = Cluster{Name: e.Name, KubeVersion: e.KubeVersion, APIVersions: e.APIVersions, Err: found.err(), variables: map[string]any{"name": e.Name}}
	own, _ := fields["variables"].(map[string]any)
	maps.Copy(c.variables, defaults)
	maps.Copy(c.variables, own)

	return c
}

// checkVariables validates a map of variables. Another type is ignored.
func (p *problems) checkVariables(node *yaml3.Node, value any) {
	variables, _ := value.(map[string]any)
	if len(variables) == 0 {
		return
	}

	entryOf := indexEntries(node)

	for _, name := range slices.Sorted(maps.Keys(variables)) {
		switch key, _ := entryOf(name); {
		case name == "name":
			p.addAt(key, "the variable name is always the cluster's name: call this one something else")
		case !clusterVariableForm.MatchString(name):
			p.addAt(key, "%s is not a variable name: use letters, digits, dashes and underscores", quoted(name))
		case variables[name] == nil:
			p.addAt(key, "the variable %s has no value: write \"\" for an empty one", name)
		}
	}

	p.checkUnaltered(node, variables)
}

// checkUnaltered reports each unquoted scalar that YAML reads as something else than its text, such as 1.10 or no.
func (p *problems) checkUnaltered(node *yaml3.Node, value any) {
	if value == nil || node == nil {
		return
	}

	node = resolveAlias(node)

	switch v := value.(type) {
	case map[string]any:
		entryOf := indexEntries(node)

		for name, child := range entriesOf(node) {
			if key, _ := entryOf(name); key.Kind == yaml3.ScalarNode {
				p.checkUnaltered(key, name)
			}

			p.checkUnaltered(child, v[name])
		}
	case []any:
		for i, item := range v {
			p.checkUnaltered(itemOf(node, i), item)
		}
	default:
		if read, _ := scalarText(v); node.Style == 0 && read != node.Value {
			p.addAt(node, "YAML reads %s as %s: put it in quotes, or write %[2]s", node.Value, read)
		}
	}
}

// learn records what a selector may say about a cluster. written is its entry and the defaults.
func (c *Clusters) learn(cluster Cluster, written any) {
	c.learnBooleans(cluster.variables)

	if cluster.Err != nil {
		c.mention(written)
		return
	}

	for name, value := range cluster.variables {
		if text, isScalar := scalarText(value); isScalar {
			if c.values[name] == nil {
				c.values[name] = sets.New[string]()
			}

			c.values[name].Insert(text)
		}
	}
}

func (c *Clusters) learnBooleans(variables map[string]any) {
	for name, value := range variables {
		if text, _ := scalarText(value); isBoolean(text) {
			c.booleans.Insert(name)
		}
	}
}

// isBoolean judges a scalar by its text, as a selector does, so quotes make no difference.
func isBoolean(text string) bool { return text == "true" || text == "false" }

func (c *Clusters) mention(value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, child := range v {
			c.mentioned.Insert(key)
			c.mention(child)
		}
	case []any:
		for _, item := range v {
			c.mention(item)
		}
	default:
		c.mentioned.Insert(fmt.Sprint(v))
	}
}

// scalarText returns the text of a decoded string, number or boolean.
func scalarText(value any) (text string, isScalar bool) {
	switch value.(type) {
	case string, json.Number, bool:
		return fmt.Sprint(value), true
	}

	return "", false
}
