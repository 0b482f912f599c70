package bench

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// CheckResumable returns an error unless all records come from a single busbw run.
func CheckResumable(kept []record.Result) error {
	for _, r := range kept {
		switch {
		case r.Verb == "" && r.Source != "":
			return fmt.Errorf("it was not written by busbw run (source: %.60q)", r.Source)
		case r.Verb != record.RunVerb:
			return fmt.Errorf("it was written by busbw %.20s, not busbw run", r.Verb)
		case r.Run != kept[0].Run:
			return fmt.Errorf("it holds several runs (%.20q and %.20q)", kept[0].Run, r.Run)
		}
	}
	return nil
}

// CheckSameSetup returns an error if the stored results were measured on other nodes or with other ranks; a
// table that mixed them would mislead. If the request has no NCCL_BUFFSIZE, it adopts the stored one.
func (r *Request) CheckSameSetup(kept []record.Result, nodes []launch.Node) error {
	hosts := launch.Hosts(nodes)
	first := kept[0]
	if !slices.Equal(first.Hosts, hosts) {
		return fmt.Errorf("it was measured on %s, and this cluster is %s", strings.Join(first.Hosts, ", "), strings.Join(hosts, ", "))
	}
	if had, have := first.LaunchedRanks(), launch.Ranks(nodes); had != have {
		return fmt.Errorf("it was measured with %d ranks, and this cluster has %d", had, have)
	}
	r.AdoptStored(kept)
	for _, engine := range settings.Engines() {
		i := slices.IndexFunc(kept, func(k record.Result) bool { return k.Engine == engine || engine == record.NCCLEngine && k.OnNCCL() })
		if i < 0 || !slices.Contains(r.Engines, engine) && (engine != record.NativeEngine || len(r.Engines) > 0) {
			continue // this engine is not both stored and requested
		}
		if engine == record.NCCLEngine {
			if had := kept[i].Layout; had != r.Layout {
				return fmt.Errorf("its ranks were %s, and now they are %s", had, r.Layout)
			}
		} else if r.Settings != nil && r.Settings[ncclenv.BuffSizeName] == "" {
			r.Settings[ncclenv.BuffSizeName] = kept[i].Config[ncclenv.BuffSizeName]
		}
	}
	return nil
}

// CheckSameSettings returns an error if this launch would measure its cases with other settings than the stored results of
// their engine had, whether the command, a worker or a file sets them. The variables in varied may differ.
// Failed results do not count, because those of FailedResults lack what the nodes set.
func (b *Bench) CheckSameSettings(kept []record.Result, cases []Case, varied []string) error {
	for _, onNCCL := range []bool{false, true} {
		i := slices.IndexFunc(kept, func(k record.Result) bool { return k.OnNCCL() == onNCCL && !k.IsIncident() && k.Error == "" })
		c := slices.IndexFunc(cases, func(c Case) bool { return c.OnNCCL() == onNCCL })
		if i < 0 || c < 0 {
			continue
		}
		if err := checkSameSettings(kept[i], b.NewResult(cases[c]), varied); err != nil {
			return err
		}
	}
	return nil
}

func checkSameSettings(stored, now record.Result, varied []string) error {
	names := comparedNames(&stored, &now)
	stored.Config, now.Config = record.Redact(stored.Config), record.Redact(now.Config) // of a secret, only its presence is known
	for _, name := range names {
		if slices.Contains(varied, name) {
			continue
		}
		had, has := stored.Setting(name), now.Setting(name)
		if had != has {
			return fmt.Errorf("it was measured with %s=%q, and now it is %q%s", name, had, has, sourceText(&stored, &now, name))
		}
		for node := 0; had == record.DiffersByNode && node < len(now.Hosts); node++ {
			if had, has := stored.SettingOn(node, name), now.SettingOn(node, name); had != has {
				return fmt.Errorf("it was measured with %s=%q on %s, and now it is %q", name, had, now.Hosts[node], has)
			}
		}
	}
	return nil
}

// comparedNames returns the sorted names of the settings that must not change during a run.
func comparedNames(stored, now *record.Result) []string {
	names := append(settings.Names(), RailsKey)
	if stored.OnNCCL() {
		names = slices.AppendSeq(slices.Collect(maps.Keys(stored.Config)), maps.Keys(now.Config))
	}
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		isForLogging := slices.Contains(settings.Reserved, name)
		lacksBuffSize := name == ncclenv.BuffSizeName && !stored.OnNCCL() && stored.Config[name] == ""
		return isForLogging || ncclpath.IsNoSetting(name, stored.Config[name]) || lacksBuffSize
	})
}

// sourceText names the worker or file that sets a variable now, or else the one that did. It is "" if only the job has.
func sourceText(stored, now *record.Result, name string) string {
	for _, s := range slices.Concat(now.Defaults, stored.Defaults) {
		if settings.CurrentName(s.Name) == settings.CurrentName(name) {
			return " (see " + textfmt.Clean(s.From, maxDefaultLen) + ")"
		}
	}
	return ""
}

// AdoptStored continues stored results with their layout, their rows and their timing, which flags for the output can change.
func (r *Request) AdoptStored(kept []record.Result) {
	r.AdoptLayout(kept)
	for _, k := range record.WithoutIncidents(kept) {
		r.EmptyRows = k.EmptyRows
		if queuesForMean(&k) {
			r.TimesEach = !k.EndsOnly
		}
	}
}

// CheckSameCases returns an error if cases are not those of the run that stored the results. With other cases,
// the file would no longer tell whether it is complete.
func (r *Request) CheckSameCases(kept []record.Result, nodes []launch.Node, cases []Case) error {
	if len(kept) == 0 || kept[0].Planned == 0 {
		return nil
	}
	if had := kept[0].Planned; had != r.Planned {
		return fmt.Errorf("that run planned %s, but this command plans %d", textfmt.Count(had, "result"), r.Planned)
	}
	key := func(k record.Result) string {
		k.Launch, k.Memory = 0, "" // all launches have the same cases, and the memory type is chosen later
		return launch.ResultKey(k)
	}
	s, made := Bench{Nodes: nodes, req: r, gpu: kept[0].Memory != record.MemoryHost}, map[string]bool{}
	for _, c := range cases {
		made[key(s.NewResult(c))] = true
	}
	for _, k := range kept {
		if !made[key(k)] {
			return fmt.Errorf("it holds %s %s %s of %d B (%s, %s, %s), which this command does not measure",
				k.Scope, k.Op, k.Algorithm, k.Bytes,
				strings.TrimSpace(k.Dtype+" "+k.Redop), k.Mode, strings.TrimSpace(fmt.Sprintf("-m %d %s", k.Aggregate, k.VariantText())))
		}
	}
	return nil
}
