package measure

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// A nodeDescriber is a Cluster whose workers describe their machines.
type nodeDescriber interface {
	NodeInfo(context.Context, cluster.Member) (launch.NodeInfo, error)
}

// describe returns what a worker says about its machine. It is empty if the worker does not answer in time; the launch
// then reports why.
func (l *launcher) describe(ctx context.Context, m cluster.Member) (info launch.NodeInfo) {
	if d, ok := l.Cluster.(nodeDescriber); ok {
		ctx, cancel := context.WithTimeout(ctx, cluster.ReplyTimeout)
		defer cancel()
		info, _ = d.NodeInfo(ctx, m)
	}
	return info
}

func (l *launcher) describeAll(ctx context.Context, members []cluster.Member) []launch.NodeInfo {
	infos := make([]launch.NodeInfo, len(members))
	launch.QueryEach(members, func(i int, m cluster.Member) { infos[i] = l.describe(ctx, m) })
	return infos
}

// sharedDefaults returns the run-wide variables of the native engine on which all workers agree. first describes the
// first worker. The others are asked only if it has any.
func (l *launcher) sharedDefaults(ctx context.Context, first launch.NodeInfo) map[string]string {
	shared := runWideDefaults(first)
	if len(shared) == 0 {
		return nil
	}
	for _, info := range l.describeAll(ctx, l.members[1:]) {
		other := runWideDefaults(info)
		maps.DeleteFunc(shared, func(name, value string) bool { return other[name] != value })
	}
	return shared
}

// runWideDefaults returns the run-wide variables that a node's worker or files set. Within one of these sources, the
// current name of a variable goes before its old one.
func runWideDefaults(info launch.NodeInfo) map[string]string {
	values, sources := map[string]string{}, map[string]string{}
	for _, d := range info.Defaults {
		name := settings.CurrentName(d.Name)
		source, isSet := sources[name]
		if settings.IsRunWide(name) && (!isSet || source == d.File && name == d.Name) {
			values[name], sources[name] = strings.TrimSpace(d.Value), d.File
		}
	}
	return values
}

// adoptDefaults gives a request on the native engine the run-wide variables of the workers. The cases depend on them,
// so they cannot be left to each node like the others.
func (l *launcher) adoptDefaults(ctx context.Context, req *bench.Request) {
	if usesNativeEngine(req) && len(l.members) > 0 {
		adopt(req, l.sharedDefaults(ctx, l.describe(ctx, l.members[0])))
	}
}

func usesNativeEngine(req *bench.Request) bool {
	return len(req.Engines) == 0 || slices.Contains(req.Engines, record.NativeEngine)
}

// adopt sets the defaults that the user has not set. It skips a value that only NCCL takes, such as NCCL_ALGO=NVLS;
// the header then lists it as not applied.
func adopt(req *bench.Request, defaults map[string]string) {
	given := append(settings.NamesSetIn(os.Environ()), req.Given...)
	for _, name := range slices.Sorted(maps.Keys(defaults)) {
		if slices.Contains(given, name) || req.Settings == nil {
			continue
		}
		tried := *req
		tried.Settings = maps.Clone(req.Settings)
		tried.Settings[name] = defaults[name]
		if _, err := settings.Effective(record.NativeEngine, tried.Settings); err == nil && tried.Valid() == nil {
			req.Settings = tried.Settings
		}
	}
}
