package main

import (
	"fmt"
	"io"

	"busbw/coordinator/settings"
	"busbw/reports/base/textfmt"
)

// noteIgnoredPreloads says why an NCCL in LD_PRELOAD is not measured.
func noteIgnoredPreloads(source workerSource, errs io.Writer) {
	note := func(library, why string) {
		fmt.Fprintf(errs, "busbw: note: %s in %s is ignored: %s\n", textfmt.Printable(library), settings.PreloadName, why)
	}
	library, others := settings.PreloadedNCCL()
	if library != "" && source == fromJoin {
		note(library, "running workers use their own; set it where they start, or use --ssh")
	}
	for _, other := range others {
		note(other, "only the first file named libnccl.so* is measured; name a plugin in NCCL_NET_PLUGIN")
	}
}
