//go:build linux && cgo

package e2e

import (
	"testing"

	"busbw/reports"
)

func TestSplitMaskOnNCCL(t *testing.T) {
	t.Parallel()
	if onNCCL(t) {
		checkSplitMask(t, reports.NCCLEngine)
	}
}
