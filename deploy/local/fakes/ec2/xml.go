package ec2

import (
	"encoding/xml"
	"net/netip"
	"regexp"
	"strings"
)

var addressPattern = regexp.MustCompile(`\b\d+[-.]\d+[-.]\d+[-.]\d+\b`)

// node is an XML element.
type node struct {
	XMLName  xml.Name
	Text     string  `xml:",chardata"`
	Children []*node `xml:",any"`
}

// parse returns the root element, which is empty if the document is invalid.
func parse(document string) *node {
	var root node
	_ = xml.Unmarshal([]byte(document), &root)
	return &root
}

// at returns the first element with the path, and adds it if it is missing.
func (n *node) at(path ...string) *node {
	for _, name := range path {
		n = n.child(name)
	}
	return n
}

func (n *node) child(name string) *node {
	for _, child := range n.Children {
		if child.XMLName.Local == name {
			return child
		}
	}
	added := &node{XMLName: xml.Name{Local: name}}
	n.Children = append(n.Children, added)
	return added
}

// render returns the document, in which every address that is not on loopback is replaced.
func (n *node) render() string {
	n.scrub()
	document, _ := xml.Marshal(n)
	return string(document)
}

func (n *node) scrub() {
	n.XMLName.Space = ""
	n.Text = addressPattern.ReplaceAllStringFunc(n.Text, func(text string) string {
		if address, err := netip.ParseAddr(strings.ReplaceAll(text, "-", ".")); err != nil || address.IsLoopback() {
			return text
		}
		return "127.0.0.1"
	})
	for _, child := range n.Children {
		child.scrub()
	}
}
