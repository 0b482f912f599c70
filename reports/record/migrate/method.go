package migrate

import (
	"fmt"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// methodSince is the minor number of the release that introduced today's schedules and timing. --resume continues nothing older,
// because one table would then mix two methods. Raise it only when a release measures differently.
const methodSince = 15

// CheckMethod returns an error if a version of busbw, such as "0.8+5659901d", measured differently from this one.
func CheckMethod(version string) error {
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	if isNumbered := err == nil; isNumbered && major == 0 && minor < methodSince || isUnnumberedRelease(version) {
		return fmt.Errorf("it was begun by busbw %s, and releases before 0.%d measured differently",
			textfmt.Clean(version, 40), methodSince)
	}
	return nil
}

// CheckMethodOf is CheckMethod for the version that measured r.
func CheckMethodOf(r *record.Result) error {
	return CheckMethod(strings.TrimPrefix(r.Source, "busbw "))
}

// WouldShow reports whether r would show a variable that was set. Up to release 0.13, the native engine followed the
// NCCL_TOPO_FILE of /etc/nccl.conf, but did not store it.
func WouldShow(r *record.Result, variable string) bool {
	return variable != ncclenv.TopoFileName || r.Engine != record.NativeEngine || !Predates(r, 14)
}

// Predates reports whether r is from before release 0.minor. The first releases had no number.
func Predates(r *record.Result, minor int) bool {
	var ownMajor, ownMinor int
	_, err := fmt.Sscanf(r.Source, "busbw %d.%d", &ownMajor, &ownMinor)
	return err != nil || ownMajor == 0 && ownMinor < minor
}

// isUnnumberedRelease reports whether version is one of 0.1 to 0.3, which had only their commit, or "dev" after a plain go build.
// Every later build has its number, whether or not the linker adds the commit.
func isUnnumberedRelease(version string) bool {
	const shortestCommit = 7 // git's default
	commit := strings.TrimSuffix(version, "-dirty")
	return version == "dev" || len(commit) >= shortestCommit && strings.Trim(commit, "0123456789abcdef") == ""
}
