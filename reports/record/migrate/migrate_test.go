package migrate_test

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"

	"busbw/reports/record"
	"busbw/reports/record/migrate"
	"busbw/reports/testkit/recordtest"
)

// parse returns a valid record with the keys of each text. Later texts override earlier ones.
func parse(t *testing.T, texts ...string) (r record.Result) {
	t.Helper()
	const base = `"format":1,"op":"all_reduce","engine":"native","ranks":2,"seconds":[1],"source":"busbw 0.7+35fba721"`
	for _, keys := range append([]string{base}, texts...) {
		if err := json.Unmarshal([]byte("{"+keys+"}"), &r); err != nil {
			t.Fatalf("%s: %v", keys, err)
		}
	}
	if err := r.Check(); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestSteps(t *testing.T) {
	const (
		queued   = `"memory":"cuda","mode":"` + record.Pipelined + `"`
		barrier  = `"memory":"cuda","mode":"` + record.Barrier + `"`
		log      = `"source":"` + record.ImportedSource + `nccl-tests","engine":"nccl"`
		ends     = `"` + record.SourceGPU + `":"from","` + record.DestinationGPU + `":"to"`
		label    = `"` + record.DeviceName + `":"x:2"`
		device   = `"scope":"devices","config":{` + label + `}`
		blocks   = `"scope":"blocks","groups":2`
		twoNodes = `"scope":"global","ranks":16,"nodes":2,"limit":{"name":"NVLink","gb_per_s":500,"rate_gb_per_s":450}`
	)
	for name, c := range map[string]struct{ stored, changed string }{
		"-z 0 waited for the GPU": {queued, `"mode":"` + record.Blocking + `","gpu_wait":"collective"`},
		"so did -z 3 -m 4":        {barrier + `,"aggregate":4`, `"gpu_wait":"collective"`},
		"-z 3":                    {barrier, ``},
		"-z 0 that did not wait":  {queued + `,"gpu_wait":"` + record.WaitPerBatch + `"`, ``},
		"-z 0 in host memory":     {queued + `,"memory":"host"`, ``},
		"-z 0 in a log":           {queued + `,` + log, ``},
		"a link test on GPUs":     {queued + `,"op":"write_bw"`, ``},

		"NCCL without a layout": {`"engine":"nccl local"`, `"layout":"threads"`},
		"NCCL with a layout":    {`"engine":"nccl","layout":"processes"`, ``},

		"a gap as a note": {`"notes":["other","skipped scope cross"]`, `"gaps":{"` + string(record.GapScopes) + `":"cross"}`},
		"the setting of a link test": {`"verb":"link","config":{"NCCL_IB_TC":"0"},"effective":{"NCCL_IB_TC":"106 by /etc/nccl.conf"}`,
			`"config":{"NCCL_IB_TC":"106"},"defaults":[{"name":"NCCL_IB_TC","value":"106","from":"/etc/nccl.conf"}]`},
		"one that differs by node": {`"verb":"link","config":{"NCCL_IB_TC":"0"},"effective":{"NCCL_IB_TC":"1 by a, 2 by b"}`,
			`"config":{"NCCL_IB_TC":"` + record.DiffersByNode + `"},` +
				`"defaults":[{"name":"NCCL_IB_TC","value":"` + record.DiffersByNode + `","from":"a, 2 by b"}]`},
		"no variable of NCCL": {`"verb":"link","effective":{"mtu":"1024 by the port"}`, ``},
		"no link test":        {`"effective":{"NCCL_IB_TC":"106 by /etc/nccl.conf"}`, ``},

		"the label of a port":     {device + `,"op":"nic_loopback"`, `"devices":[{"name":"x","port":2}]`},
		"the ends of a copy":      {device + `,"op":"gpu_to_gpu","config":{` + ends + `}`, `"devices":[{"name":"from"},{"name":"to"}]`},
		"a copy without its ends": {device + `,"op":"gpu_to_gpu"`, `"devices":[{"name":"x:2"}]`},
		"a stated device":         {device + `,"op":"nic_loopback","devices":[{"name":"p"}]`, ``},

		"blocks of 3 nodes":      {blocks + `,"hosts":["a","b","c"]`, `"blocks":[[0],[1]]`},
		"blocks of 4 nodes":      {blocks + `,"hosts":["a","b","c","d"]`, `"blocks":[[0,1],[2,3]]`},
		"blocks of 7 nodes":      {blocks + `,"hosts":["a","b","c","d","e","f","g"]`, `"blocks":[[0,1],[2,3]]`},
		"more blocks than nodes": {blocks + `,"hosts":["a"]`, ``},
		"stated blocks":          {blocks + `,"hosts":["a","b"],"blocks":[[1],[0]]`, ``},

		"50 GB/s for each of 8 ranks": {twoNodes, `"limit":{"line_rate":{"gb_per_s":400}}`},
		"no network on one machine":   {twoNodes + `,"one_machine":true`, ``},

		"a prediction":       {`"seconds":null,"predicted":1,"algorithm":"ring"`, `"model":{"engine":"native","algorithm":"ring"}`},
		"a failed log":       {log + `,"stated":{},"notes":["the imported log FAILED: why"]`, `"stated":{"failure":"why"}`},
		"single iterations":  {log + `,"stated":{},"seconds":[1,2]`, `"stated":{"timed_each":true}`},
		"the fastest of all": {log + `,"stated":{"min_s":1}`, `"stated":{"timed_each":true}`},
		"only their mean":    {log + `,"stated":{}`, ``},
	} {
		t.Run(name, func(t *testing.T) {
			got, want := parse(t, c.stored), parse(t, c.stored, c.changed)
			want.Revision = record.Revision
			if migrate.Record(&got); !reflect.DeepEqual(got, want) {
				t.Errorf("got\n%+v, want\n%+v", got, want)
			}
			for _, revision := range []string{`"revision":1`, `"revision":99`} {
				got := parse(t, c.stored, revision)
				if migrate.Record(&got); !reflect.DeepEqual(got, parse(t, c.stored, revision)) {
					t.Errorf("with %s, it became %+v", revision, got)
				}
			}
		})
	}
}

// Release 0.13 drops the revision of the records that it writes again, so the steps themselves must be safe to repeat.
func TestStepsKeepRecordsValidAndCanBeRepeated(t *testing.T) {
	for seed := range uint64(500) {
		migrated := func(times int) record.Result {
			r := recordtest.Random(rand.New(rand.NewPCG(seed, 0)))
			r.Scope = []string{record.DeviceScope, record.BlockScope, record.GlobalScope}[seed%3]
			for range times {
				r.Revision = 0
				migrate.Record(&r)
			}
			return r
		}
		before, once := migrated(0), migrated(1)
		if err := once.Check(); err != nil && before.Check() == nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if twice := migrated(2); !reflect.DeepEqual(once, twice) {
			t.Fatalf("seed %d: once\n%+v, twice\n%+v", seed, once, twice)
		}
	}
}
