package measure

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/record/migrate"
)

// migrate restates a valid manifest of an earlier release in today's terms.
func (m *Manifest) migrate() {
	if len(m.Workload) > 0 && m.Job == nil { // up to 0.14, a sweep ignored the settings of its job, so they are unknown
		m.Job = &Job{}
	}
	if m.Revision >= record.Revision {
		return
	}
	m.Revision = record.Revision
	if m.Engine == record.NCCLEngine {
		return
	}
	// Up to 0.2, a variant had no Given, and its Settings had the default buffer size as if it had been set.
	for i := range m.Variants {
		v := &m.Variants[i]
		if v.Given == nil {
			v.Given = slices.Sorted(maps.Keys(v.Env))
		}
		if !slices.Contains(v.Given, ncclenv.BuffSizeName) && v.Settings[ncclenv.BuffSizeName] == strconv.Itoa(ncclenv.HostBuffSize) {
			v.Settings[ncclenv.BuffSizeName] = ""
		}
	}
}

// lostWorkerTexts are parts of the errors that releases up to 133c6168 stored as the result of a setting although a
// worker was lost or busy. Their records say so in no other way.
var lostWorkerTexts = [...]string{
	"its worker ended the connection",
	"its worker does not listen any more",
	"its worker does not answer",
	"its worker does not know this coordinator",
	"cannot reach its worker",
	"another process answers at its address",
	"no route to it",
	"no heartbeat for",
	"the worker is stopping",
	"its coordinator was silent",
	"use --wait-busy",
}

// dropLostWorkers leaves out such errors. Their launches are not done.
func (t *variantFile) dropLostWorkers() {
	for _, r := range sliceutil.Filter(t.results, blamesSettingForLostWorker) {
		delete(t.done, r.Launch)
	}
	t.results = slices.DeleteFunc(slices.Clone(t.results), blamesSettingForLostWorker)
}

// blamesSettingForLostWorker reports whether a record of a sweep holds such an error.
func blamesSettingForLostWorker(r record.Result) bool {
	isOld := r.Error != "" && migrate.Predates(&r, 13)
	return isOld && slices.ContainsFunc(lostWorkerTexts[:], func(text string) bool { return strings.Contains(r.Error, text) })
}
