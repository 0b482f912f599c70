package cables

import (
	"html/template"
	"io"
	"strconv"
	"time"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// columns are the columns of the map's table and CSV file. --leaves of busbw pairs and accept reads "leaf".
var columns = []string{"node", "device", "port", "pci", "gpu", "rail", "leaf", "leaf port", "rate", "cable", "length", "serial"}

// Row returns a cable's cells in the order of columns.
func (c Cable) Row() []string {
	rail := ""
	if c.Rail >= 0 {
		rail = strconv.Itoa(c.Rail)
	}
	return []string{c.Node, c.Device, strconv.Itoa(c.Port), c.PCI, c.GPU, rail, c.Leaf, c.LeafPort, c.Rate, c.Kind, c.Length, c.Serial}
}

// Names returns the names by which the ends of a cable differ from those of others.
func (c Cable) Names() []string { return []string{c.Node, c.Device, c.Leaf, c.LeafPort} }

// WriteTable writes the map as aligned text, without empty columns.
func WriteTable(w io.Writer, cables []Cable) error {
	used := make([]bool, len(columns))
	for _, c := range cables {
		for i, cell := range c.Row() {
			used[i] = used[i] || cell != ""
		}
	}
	var rows [][]string
	line := func(row []string) {
		var cells []string
		for i, cell := range row {
			if used[i] {
				cells = append(cells, textfmt.Printable(cell))
			}
		}
		rows = append(rows, cells)
	}
	line(columns)
	for _, c := range cables {
		line(c.Row())
	}
	_, err := io.WriteString(w, terminal.OnScreen(w).Columns(rows, 3)) // node, device and port identify a cable
	return err
}

// page is the template of the map as a self-contained page without scripts.
var page = template.Must(template.New("map").Parse(`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>Cable map</title>
<style>
:root{color-scheme:light dark}body{font:15px/1.45 system-ui,sans-serif;margin:1.5rem auto;max-width:80rem;padding:0 1rem}
table{border-collapse:collapse}th,td{text-align:left;padding:.2rem .7rem;border-bottom:1px solid #8884;white-space:nowrap}
th{position:sticky;top:0;background:Canvas}.scroll{overflow-x:auto}.bad{color:#c22;font-weight:600}li{margin:.3rem 0}
</style></head><body>
<h1>Cable map</h1>
<p>{{len .Cables}} cables, {{.At}}</p>
{{if .Wrong}}<h2>Findings</h2><ul>{{range .Wrong}}
<li><span class="bad">{{.Node}} {{.Subject}}</span>: {{.Got}}; expected {{.Want}}. {{.Remedy}}.</li>{{end}}</ul>{{end}}
{{if .Changes}}<h2>Changes since the last map</h2><ul>{{range .Changes}}<li>{{.What}}</li>{{end}}</ul>{{end}}
<div class="scroll"><table><thead><tr>{{range .Heads}}<th scope="col">{{.}}</th>{{end}}</tr></thead>
<tbody>{{range .Cables}}<tr>{{range .Row}}<td>{{.}}</td>{{end}}</tr>
{{end}}</tbody></table></div></body></html>
`))

// WriteHTML writes the map with its findings and changes as a page.
func WriteHTML(w io.Writer, cables []Cable, wrong []record.Finding, changes []Change, at time.Time) error {
	return page.Execute(w, struct {
		Cables  []Cable
		Heads   []string
		Wrong   []record.Finding
		Changes []Change
		At      string
	}{cables, columns, wrong, changes, at.Format("2 January 2006 15:04")})
}
