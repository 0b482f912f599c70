package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// inspectSetting finds the effects of setting i, and whether it is disqualified.
func (t *Tuning) inspectSetting(i int, rows []Row, cases map[string][][]Sample, order []string) {
	s := &t.Settings[i]
	for j := range rows {
		c := &rows[j].Cells[i]
		s.Launches = max(s.Launches, c.Launches)
		if s.Out == "" && (c.Verdict == Wrong || c.Verdict == Beyond) {
			s.Out, s.Why = c.Verdict, fmt.Sprintf("%s, %s: %s", rows[j].title(), textfmt.Size(rows[j].Bytes), c.Why)
		}
	}
	if i == 0 {
		return
	}
	counts, both := map[string]int{}, 0
	var seen []string
	note := func(effect string) {
		counts[effect]++
		seen = textfmt.AppendUnique(seen, effect)
	}
	for _, k := range order {
		base, mine := cases[k][0], cases[k][i]
		if len(base) == 0 || len(mine) == 0 {
			continue
		}
		both++
		if base[0].Error != "" || mine[0].Error != "" { // a failed case reports nothing else
			if base[0].Error == "" {
				note("fails")
			} else if mine[0].Error == "" && !slices.ContainsFunc(base, func(r Sample) bool { return r.Error == "" }) {
				note("runs where the baseline fails")
			}
			continue
		}
		for k := range mine[0].Config {
			if mine[0].OnNCCL() && isLogged(&mine[0], k) && mine[0].Config[k] != "" && mine[0].Config[k] != base[0].Config[k] &&
				mine[0].Effective[k] == "" && len(mine[0].Effective) > 0 && !slices.Contains(s.Unheard, k) {
				s.Unheard = append(s.Unheard, k)
			}
		}
		s.opaque = textfmt.AppendUnique(s.opaque, opaqueVariables(&base[0], &mine[0])...)
		for _, d := range effects(&base[0], &mine[0]) {
			note(d)
		}
	}
	const shown = 6
	for n, d := range seen {
		if n == shown {
			s.Effects = append(s.Effects, fmt.Sprintf("and %d more", len(seen)-n))
			break
		}
		if counts[d] < both {
			d = fmt.Sprintf("%s in %d of %d cases", d, counts[d], both)
		}
		s.Effects = append(s.Effects, d)
	}
	s.Inert = len(seen) == 0
	slices.Sort(s.Unheard)
}

// isLogged reports whether the NCCL of a result logs a setting that it reads.
func isLogged(r *Sample, name string) bool {
	isReadByNCCL := strings.HasPrefix(name, "NCCL_") && name != "NCCL_TUNER_CONFIG_FILE"
	return isReadByNCCL && !slices.Contains(ncclpath.UnloggedVariables(r.Effective[record.NCCLVersion]), name)
}

// opaqueVariables returns the variables in which two results on NCCL differ and that NCCL read, except those whose
// whole effect is the logged choice. NCCL_IB_QPS_PER_CONNECTION or NCCL_BUFFSIZE change only the speed.
func opaqueVariables(base, mine *Sample) (names []string) {
	for _, name := range changedSettings(base.Config, mine.Config) {
		isChoice := slices.Contains(choiceVariables, name) || slices.Contains(channelVariables, name)
		if mine.OnNCCL() && !isChoice && base.Effective[name] != mine.Effective[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// effects lists what the ranks report differently from the baseline.
func effects(base, mine *Sample) (all []string) {
	say := func(what, a, b string) {
		if a != b {
			all = append(all, fmt.Sprintf("%s %s → %s", what, cmp.Or(a, textfmt.None), cmp.Or(b, textfmt.None)))
		}
	}
	say("algorithm", base.Algorithm, mine.Algorithm)
	say("link", base.Link, mine.Link)
	say("options", base.Variant(), mine.Variant())
	if mine.OnNCCL() { // the library itself and its plugins' variables can change anything, and NCCL logs none of it
		for _, k := range settingNames([]Input{{Samples: []Sample{*base, *mine}}}) {
			if !isLogged(mine, k) && base.Config[k] != mine.Config[k] {
				all = append(all, textfmt.SanitizeCell(k)+" differs, which NCCL's log cannot confirm")
			}
		}
	}
	names := map[string]string{}
	maps.Copy(names, base.Effective)
	maps.Copy(names, mine.Effective)
	for _, k := range slices.Sorted(maps.Keys(names)) {
		if strings.HasPrefix(k, "NCCL_") {
			continue // that NCCL read a variable is not an effect
		}
		label := textfmt.SanitizeCell(k)
		if k == record.GPURegistration {
			label = "GPU memory registration"
		}
		say(label, textfmt.SanitizeCell(base.Effective[k]), textfmt.SanitizeCell(mine.Effective[k]))
	}
	verbs := func(r *Sample) string {
		if r.Verbs == nil {
			return ""
		}
		return textfmt.SanitizeText(fmt.Sprint(r.Verbs.Rails, r.Verbs.QPs, r.Verbs.Attributes))
	}
	if verbs(base) != verbs(mine) {
		all = append(all, "queue pairs")
	}
	return all
}

// findSideEffects clears Inert where a setting's cost or stalls show an effect that the ranks do not report.
func (t *Tuning) findSideEffects() {
	for i := 1; i < len(t.Settings); i++ {
		s := &t.Settings[i]
		effect := s.Cost.against(t.Settings[0].Cost).text("it")
		if t.stalls(i) {
			effect = textfmt.Clauses(effect, "it stalls in some iterations")
		}
		if s.Inert && effect != "" {
			s.Inert, s.Effects = false, []string{effect}
		}
	}
}
