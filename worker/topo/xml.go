package topo

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
)

// Limits on the size and nesting depth of a topology file. NCCL's dump of an NVL72 rack is far smaller.
const (
	maxTopologyFile = 1 << 20
	maxDepth        = 32
)

// element is an element of NCCL's topology XML (src/graph/xml.cc), which has attributes but no text.
type element struct {
	name     string
	attrs    []xml.Attr
	children []*element
}

// attr returns the value of an attribute, or "".
func (e *element) attr(name string) string {
	for _, a := range e.attrs {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// number returns the value of a numeric attribute, or -1 if it is missing or invalid.
func (e *element) number(name string) int {
	n, err := strconv.ParseInt(e.attr(name), 10, 32)
	if err != nil || n < 0 {
		return -1
	}
	return int(n)
}

// address returns an attribute as a PCI address, or "" if it is none.
func (e *element) address(name string) string {
	if a := strings.ToLower(e.attr(name)); addressPattern.MatchString(a) {
		return a
	}
	return ""
}

// childrenNamed returns the child elements with a name.
func (e *element) childrenNamed(name string) []*element {
	return sliceutil.Filter(e.children, func(c *element) bool { return c.name == name })
}

// decodeXML decodes the first element of r. After an error, the element has what preceded the error.
func decodeXML(r io.Reader) (*element, error) {
	root := &element{}
	var open []*element
	decoder := xml.NewDecoder(io.LimitReader(r, maxTopologyFile))
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return root, err
		}
		switch t := token.(type) {
		case xml.StartElement:
			if len(open) == maxDepth {
				return root, fmt.Errorf("elements are nested more than %d deep", maxDepth)
			}
			e := &element{name: t.Name.Local, attrs: t.Attr}
			if len(open) == 0 {
				root = e
			} else {
				parent := open[len(open)-1]
				parent.children = append(parent.children, e)
			}
			open = append(open, e)
		case xml.EndElement: // the decoder has matched it with a start element
			open = open[:len(open)-1]
			if len(open) == 0 {
				return root, nil
			}
		}
	}
}
