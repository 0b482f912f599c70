package section

import (
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// This file guesses nodes and devices from file names, for directories of saved output such as gpu01-ibstat.txt,
// ibstat/gpu01.txt or gpu01-mlxlink-mlx5_0.txt. Do not add more forms: ask for a directory per node instead.

// programName matches a program and its options in the name of a file or directory. A hyphen stands for any
// separator.
var programName = lazyregexp.New(`(?i)-(?:(?:nvidia-?|nv)?smi(?:-+(?:q|l|query))?|topo(?:logy)?(?:-+(?:m|p2p))?` +
	`|nvlink(?:-+(?:s|e|status))?|dcgmi?(?:-diag|-health)?` +
	`|ibstat(?:us)?|(?:(?:ibv-?)?devinfo|ibdev2netdev|lspci)(?:-+v+)?|iblinkinfo|ibnetdiscover|ibportstate` +
	`|ibqueryerrors|perfquery|(?:show-?)?gids` +
	`|(?:mlxlink|ethtool)(?:-+[ms])?|rdma-?link|ip-?(?:route|link|addr)|df|shm|ulimit|lsmod|dmesg|syslog|kern(?:el)?` +
	`|journal(?:ctl)?|nccl|env|uname|lscpu)(?:-output|-log)?-`)

var (
	// rdmaName matches an RDMA device, or its mst name, in a path.
	rdmaName = lazyregexp.New(`(?:^|[-_./ ])((?:mlx\d_(?:bond_|ib|an)?|bnxt_re|ionic_|irdma|hfi1_)\d+` +
		`|mt\d+_pciconf\d+(?:\.\d)?)(?:$|[-_./ ])`)
	// portName matches an interface or PCI address only after a program that takes one, because a node may be
	// called gpu1-ib0.
	portName = lazyregexp.New(`(?:mlxlink|ethtool)(?:[-_.][^/]*?)??[-_.]((?:eth|ib|rdma|bond|(?:en|ib` +
		`|roce)[opsP])\d[a-z\d]*|(?:\w{4}:)?\w\w:\w\w\.\d)(?:$|[-_.])`)
)

// cutDevice removes the device from a file's name, or else from its directory's name.
func cutDevice(file string) (rest, device string) {
	name := strings.LastIndex(file, "/") + 1
	for _, from := range []int{name, strings.LastIndex(file[:max(name-1, 0)], "/") + 1} {
		for _, form := range []*lazyregexp.Pattern{rdmaName, portName} {
			at := form.FindSubmatchIndex([]byte(file[from:]))
			if at == nil {
				continue
			}
			before, after := strings.TrimRight(file[:from+at[2]], "-_. "), file[from+at[3]:]
			if rdmaName.MatchString(after) { // a test between two devices
				return file, ""
			}
			if at[2] == 0 {
				after = strings.TrimLeft(after, "-_./ ")
			}
			return before + after, file[from+at[2] : from+at[3]]
		}
	}
	return file, ""
}

// DeviceOfFile returns the RDMA device that a file's path names, or "".
func DeviceOfFile(file string) string {
	_, device := cutDevice(file)
	return device
}

// NodesOfFiles returns the node of each file: the first path element in which the files differ, without program and
// device names. It is "gpu01" for out/gpu01.txt, out/gpu01/ibstat.txt, ibstat/gpu01.txt and gpu01-ibstat.txt. A
// single file names no node.
func NodesOfFiles(files []string) []string {
	if len(files) < 2 {
		return make([]string, len(files))
	}
	paths := make([][]string, len(files))
	for i, f := range files {
		for _, end := range []string{".gz", ".zst", ".bz2", ".txt", ".log", ".out", ".err", ".json"} {
			f = strings.TrimSuffix(f, end)
		}
		paths[i] = strings.Split(filepath.ToSlash(filepath.Clean(f)), "/")
	}
	whole, at := firstDifference(paths)
	for i, p := range paths {
		paths[i] = nil
		for _, part := range p[at:] {
			part, _ = cutDevice(part)
			part = withoutPrograms(part)
			if part != "" {
				paths[i] = append(paths[i], part)
			}
		}
	}
	nodes, _ := firstDifference(paths)
	assignUnknown(nodes, whole)
	if !slices.Contains(nodes, "") && !slices.ContainsFunc(whole, func(name string) bool { return DeviceOfFile(name) == "" }) {
		return nodes
	}
	first := map[string]string{}
	for i, n := range nodes {
		if was, ok := first[n]; ok && was != whole[i] {
			return nodes
		}
		first[n] = whole[i]
	}
	return whole // no files were merged, and a node may well be called nccl-worker-0
}

// firstDifference returns each path's first element below their common directory, and the index of that element.
func firstDifference(paths [][]string) (names []string, at int) {
	for !slices.ContainsFunc(paths, func(p []string) bool { return at+1 >= len(p) || p[at] != paths[0][at] }) {
		at++
	}
	names = make([]string, len(paths))
	for i, p := range paths {
		if at < len(p) {
			names[i] = p[at]
		}
	}
	return names, at
}

func withoutPrograms(name string) string {
	hyphens := strings.NewReplacer("_", "-", ".", "-", " ", "-")
	for {
		padded := "-" + name + "-"
		at := programName.FindIndex([]byte(hyphens.Replace(padded)))
		if at == nil {
			return name
		}
		name = strings.Trim(padded[:at[0]]+padded[at[1]-1:], "-_. ")
	}
}

// assignUnknown assigns the files of unknown programs to a node that has other files: gpu01-notes to gpu01, and
// notes to a directory in which most files are named only after programs.
func assignUnknown(nodes, whole []string) {
	files := map[string]int{}
	for i, n := range nodes {
		if n != whole[i] {
			files[n]++
		}
	}
	for i, n := range nodes {
		end := strings.LastIndexAny(n, "0123456789") + 1
		word := len(n)-end > 2 && strings.ContainsAny(n[end:end+1], "-_.") // gpu01-b is another node
		if n == whole[i] && (end == 0 && 2*files[""] > len(nodes) || end > 0 && word && files[n[:end]] > 0) {
			nodes[i] = n[:end]
		}
	}
}

// SplitFileName returns the node and the device in a name such as "gpu1-mlxlink-mlx5_0". If the name has no device, all
// of it is the node.
func SplitFileName(name string) (node, device string) {
	node, device = cutDevice(name)
	if device != "" {
		node = withoutPrograms(node)
	}
	return node, device
}

// IsProgram reports whether a file's name consists only of programs, as "dmesg" does.
func IsProgram(name string) bool { return withoutPrograms(name) == "" }
