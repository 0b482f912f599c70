package runner

import (
	"slices"
	"strings"

	"busbw/coordinator/launch"
)

// NCCL's variables for its log.
const (
	debugLevelName  = launch.DebugLevelName
	debugLevelsName = launch.DebugLevelsName
	debugSubsysName = "NCCL_DEBUG_SUBSYS"
	debugFileName   = "NCCL_DEBUG_FILE"
)

// logLevels is a set of levels of NCCL's log.
type logLevels uint8

const (
	levelVersion logLevels = 1 << iota
	levelWarn
	levelAttn
	levelInfo
	levelAbort
	levelTrace
)

// levelNames returns the names of the levels, in the order of their bits.
func levelNames() []string { return []string{"VERSION", "WARN", "ATTN", "INFO", "ABORT", "TRACE"} }

// parseLevels returns the levels that NCCL_DEBUG and NCCL_DEBUG_LEVELS select. The first includes those below it, and the
// second lists single ones. Unknown names select nothing (src/debug.cc).
func parseLevels(level, list string) logLevels {
	levels := logLevels(1)<<(slices.Index(levelNames(), strings.ToUpper(level))+1) - 1
	for name := range strings.SplitSeq(strings.ToUpper(list), ",") {
		if name == "ALL" {
			return levelTrace<<1 - 1
		}
		if i := slices.Index(levelNames(), name); i >= 0 {
			levels |= 1 << i
		}
	}
	return levels
}

// levelOf returns the level of a line, or 0 if the line continues a message.
func levelOf(line string) logLevels {
	for rest, found := line, true; found; {
		_, rest, found = strings.Cut(rest, " NCCL ")
		name, _, _ := strings.Cut(rest, " ")
		if name == "CALL" { // the subsystem of that name replaces the level
			return levelTrace
		}
		if i := slices.Index(levelNames(), name); i >= 0 {
			return 1 << i
		}
	}
	return 0
}

// versionLine returns the line that NCCL prints at the level VERSION, or "". At INFO, it is a message of that level.
func versionLine(line string) string {
	message := line
	if _, after, ok := strings.Cut(line, " NCCL INFO "); ok {
		message = after
	}
	if strings.HasPrefix(message, "NCCL version ") {
		return message
	}
	return ""
}

// neededSubsystems are the parts of NCCL's log that show the effective settings.
const neededSubsystems = "INIT,ENV,NET,TUNING"

// defaultSubsystems are those that NCCL logs without NCCL_DEBUG_SUBSYS.
const defaultSubsystems = "INIT,BOOTSTRAP,ENV"

// withNeededSubsystems extends a value of NCCL_DEBUG_SUBSYS: a list, or after "^" the subsystems to leave out.
func withNeededSubsystems(asked string) string {
	excluded, inverted := strings.CutPrefix(strings.ToUpper(asked), "^")
	needed := strings.Split(neededSubsystems, ",")
	others := slices.DeleteFunc(strings.Split(excluded, ","), func(s string) bool { return s == "" || slices.Contains(needed, s) })
	switch {
	case inverted && slices.Contains(others, "ALL"):
		return neededSubsystems
	case inverted && len(others) == 0:
		return "ALL"
	case inverted:
		return "^" + strings.Join(others, ",")
	}
	return strings.Join(append(needed, others...), ",")
}
