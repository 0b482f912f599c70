package measure

import (
	"errors"
	"testing"

	"busbw/reports/record"
)

func TestResumeMixesNoSettingsOfTheHomeDirectory(t *testing.T) {
	const name = "NCCL_ALGO"
	setBy := func(file string) record.Result {
		r := record.Result{Engine: record.NCCLEngine, Seconds: []float64{1}}
		if file != "" {
			r.Defaults = record.NodeSettings{{Name: name, Value: "Tree", From: file}}
		}
		return r
	}
	home, plain := setBy("/home/a/.nccl.conf"), setBy("")
	unsetByJob, failed, native, nativeWithHome := plain, plain, plain, home
	unsetByJob.Config, failed.Seconds = map[string]string{name: ""}, nil
	native.Engine, nativeWithHome.Engine = record.NativeEngine, record.NativeEngine
	for what, c := range map[string]struct {
		stored, now record.Result
		isRefused   bool
	}{
		"stored without the file":   {plain, home, true},
		"stored with the file":      {home, home, false},
		"no file":                   {plain, plain, false},
		"NCCL reads /etc by itself": {plain, setBy("/etc/nccl.conf"), false},
		"the job overrides it":      {unsetByJob, home, false},
		"nothing was measured":      {failed, home, false},
		"stored on native":          {native, home, false},
		"now on native":             {plain, nativeWithHome, false},
	} {
		err := workload{stored: []record.Result{c.stored}}.checkHomeSettings(&c.now)
		if errors.Is(err, ErrCannotResume) != c.isRefused {
			t.Errorf("%s: %v, expected a refusal: %t", what, err, c.isRefused)
		}
	}
}
