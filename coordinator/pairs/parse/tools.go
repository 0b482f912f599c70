package parse

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
)

var (
	clusterKitHeader  = lazyregexp.New(`^\s*Rank:((?:\s+\d+)+)\s*$`)
	clusterKitRow     = lazyregexp.New(`^\s*(\d+)\s*\(\s*([^()\s]+)\s*\)\s*:?(.*)$`)
	clusterKitSummary = lazyregexp.New(`^\s*(?:Minimum|Maximum|Average) (?:bandwidth|latency):\s*\S+\s+(\S+)`)
	oneDecimal        = lazyregexp.New(`\d+\.\d`)
	fromHost          = lazyregexp.New(`CPU\(row\)`)
)

// normalizeMatrices rewrites matrices whose rows and columns are labelled differently as N×N tables: those of
// ClusterKit, and nvbandwidth's row of host copies. Other text is unchanged.
func normalizeMatrices(text []byte) []byte {
	clusterKit, host := bytes.Contains(text, []byte("Rank:")), bytes.Contains(text, []byte("CPU(row)"))
	if !clusterKit && !host {
		return text
	}
	lines := strings.Split(string(text), "\n")
	for i := range lines {
		switch {
		case clusterKit && clusterKitHeader.MatchString(lines[i]):
			rewriteClusterKit(lines[i:])
		case host && fromHost.MatchString(lines[i]) && i+2 < len(lines):
			rewriteHostRow(lines[i+1 : i+3])
		}
	}
	return []byte(strings.Join(lines, "\n"))
}

// rewriteClusterKit rewrites a ClusterKit matrix in place. Its columns are rank numbers, its rows begin with "0
// (host):", and wide numbers touch. The unit is in the summary below, and is moved to the corner cell.
func rewriteClusterKit(lines []string) {
	ranks := strings.Fields(lines[0])[1:]
	names := []string{"MB/s"}
	for i := range lines[1:] {
		line := &lines[i+1]
		if m := clusterKitSummary.FindStringSubmatch(*line); m != nil {
			names[0], *line = m[1], ""
			continue
		}
		m := clusterKitRow.FindStringSubmatch(*line)
		if m == nil || len(names) > len(ranks) {
			if strings.TrimSpace(*line) == "" {
				continue
			}
			break
		}
		cells := strings.Fields(m[3])
		if len(cells) != len(ranks) {
			cells = strings.Fields(oneDecimal.ReplaceAllString(m[3], "$0 "))
		}
		if len(cells) > 1 && len(cells[0])-strings.Index(cells[0], ".") == 3 { // latencies have two decimals
			names[0] = "usec"
		}
		names = append(names, m[2])
		*line = m[2] + "\t" + strings.Join(cells, "\t")
	}
	lines[0] = strings.Join(names, "\t")
}

// rewriteHostRow rewrites a header and one row of copies between the host and each GPU as a matrix, in place.
func rewriteHostRow(lines []string) {
	gpus, row := strings.Fields(lines[0]), strings.Fields(lines[1])
	if len(gpus) == 0 || len(row) != len(gpus)+1 {
		return
	}
	lines[0] = "-\tCPU\t" + strings.Join(gpus, "\t")
	lines[1] = "CPU\t-\t" + strings.Join(row[1:], "\t")
	for _, g := range gpus {
		lines[1] += "\n" + g + strings.Repeat("\t-", len(gpus)+1)
	}
}

var (
	rocmText   = lazyregexp.New(`directional copy peak bandwidth|Inter-Device (?:Access|Numa)`)
	rocmTitle  = lazyregexp.New(`^\s*(\w+directional) copy peak bandwidth`)
	deviceLine = lazyregexp.New(`^\s*Device:? (\d+)[,:] (.*)`)
	cpuName    = lazyregexp.New(`(?i)CPU|Processor|EPYC|Ryzen|Xeon|Intel|Eng Sample`)
)

// rewriteROCm rewrites the output of rocm-bandwidth-test in nvbandwidth's format. Its matrices mix CPUs and GPUs,
// and some of them hold distances.
func rewriteROCm(text []byte) ([]byte, error) {
	var out strings.Builder
	var rows [][]string
	gpu, title := map[string]bool{}, ""
	for line := range strings.Lines(string(text) + "\nend") {
		f := strings.Fields(line)
		if len(f) == 0 {
			continue
		}
		if _, known := gpu[f[0]]; title != "" && (rows == nil && f[0] == "D/D" || rows != nil && known && len(f) == len(rows[0])) {
			rows = append(rows, f)
			continue
		}
		if len(rows) > 1 {
			writeROCmMatrix(&out, title, rows, gpu)
		}
		rows, title = nil, ""
		if m := deviceLine.FindStringSubmatch(line); m != nil {
			gpu[m[1]] = strings.Contains(m[2], "GPU-") || !cpuName.MatchString(m[2])
		} else if m := rocmTitle.FindStringSubmatch(line); m != nil {
			title = m[1]
		}
	}
	if out.Len() == 0 {
		return nil, fmt.Errorf("rocm-bandwidth-test: expected its device list, to tell CPUs from GPUs, and a bandwidth matrix: %w",
			ErrNoTable)
	}
	return []byte(out.String()), nil
}

// writeROCmMatrix writes the copies between GPUs, and for each GPU those from its fastest CPU. GPUs are renumbered
// from 0.
func writeROCmMatrix(out *strings.Builder, title string, rows [][]string, gpu map[string]bool) {
	var columns []int
	var head, host strings.Builder
	for i, name := range rows[0] {
		if !gpu[name] {
			continue
		}
		best := 0.0
		for _, row := range rows[1:] {
			if v, err := strconv.ParseFloat(row[i], 64); err == nil && !gpu[row[0]] {
				best = max(best, v)
			}
		}
		fmt.Fprintf(&head, " %d", len(columns))
		columns = append(columns, i)
		if best > 0 {
			fmt.Fprintf(&host, " %.3f", best)
		} else {
			host.WriteString(" N/A")
		}
	}
	fmt.Fprintf(out, "\n%s CPU(row) to GPU(column) (GB/s)\n%s\n0%s\n", title, &head, &host)
	fmt.Fprintf(out, "\n%s GPU(row) to GPU(column) (GB/s)\nD\\D%s\n", title, &head)
	for _, row := range rows[1:] {
		if n := slices.IndexFunc(columns, func(i int) bool { return rows[0][i] == row[0] }); n >= 0 {
			fmt.Fprint(out, n)
			for _, i := range columns {
				out.WriteString(" " + row[i])
			}
			out.WriteByte('\n')
		}
	}
}
