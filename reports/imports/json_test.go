package imports

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"busbw/reports/imports/parser"
)

const jsonV3 = `{"version":3,"start_time":"2026-11-30 10:15:00","args":["./all_reduce_perf","-b","32M","-e","32M","-J","out.json"],
"env":["PATH=/usr/bin","AWS_SECRET_ACCESS_KEY=do-not-keep","NCCL_IB_HCA=mlx5","NCCL_NET_GDR_LEVEL=LOC"],"nccl_version":22809,
"config":{"nthreads":1,"ngpus":1,"minimum_bytes":33554432,"maximum_bytes":33554432,"step_bytes":1048576,"warmup_iters":1,"iterations":20,"aggregated_iterations":1,"validation":1,"graph":0,"blocking_collectives":"false","per_iter_timing":"true","per_iter_skip":1,"parallel_init":"false",
"devices":[{"rank":0,"group":0,"pid":11,"hostname":"gpu-a","device":0,"device_hex":"0000:1b:00","device_info":"NVIDIA H100 80GB HBM3"},{"rank":1,"group":0,"pid":12,"hostname":"gpu-b","device":0,"device_hex":"0000:1b:00","device_info":"NVIDIA H100 80GB HBM3"}]},
"results":[{"size":33554432,"count":8388608,"type":"float","redop":"sum","root":"    -1",
"out_of_place":{"time":812.500000,"alg_bw":41.297762,"bus_bw":41.297762,"nwrong":0.000000},
"out_of_place_per_iter":{"skipped_iterations":1,"min_us":800.0,"max_us":830.0,"avg_us":812.5,"p50_us":810.0,"p95_us":830.0,"p99_us":830.0,"stdev_us":9.0,"cv_pct":1.1,"times_us":[990.0,800.0,810.0,830.0],"per_process_max_times_us":[[990.0,800.0,811.0,830.0],[980.0,805.0,810.0,820.0]]},
"in_place":{"time":"nan","alg_bw":"nan","bus_bw":"nan","nwrong":null},"actual_iterations":4,"experiment_name":"all_reduce_perf"}],
"out_of_bounds":{"count":0,"okay":"true"},"average_bus_bandwidth":{"bandwidth":41.297762,"okay":"unchecked"},"errors":[],"end_time":"2026-11-30 10:15:09"}`

func TestNcclJSON(t *testing.T) {
	text, all := importText(t, jsonV3)
	if len(text.Runs) != 1 || len(all) != 1 {
		t.Fatalf("%+v, %d records", text, len(all))
	}
	w, r := text.Runs[0], all[0]
	if w.Op != "all_reduce" || w.State != parser.Complete || *w.Average != 41.297762 || *w.Wrong != 0 || w.Ranks != [2]int{2, 2} ||
		strings.Join(w.Hosts, " ") != "gpu-a gpu-b" {
		t.Errorf("%+v", w)
	}
	if len(r.Seconds) != 3 || r.Seconds[0] != 805e-6 || r.Seconds[1] != 811e-6 || *r.Wrong != 0 || r.Stated.Iterations != 4 ||
		r.Config["nccl_version"] != "2.28.9" || r.Config["NCCL_IB_HCA"] != "mlx5" ||
		!r.Time.Equal(time.Date(2026, 11, 30, 10, 15, 0, 0, time.UTC)) {
		t.Errorf("%+v", r)
	}
	for k, v := range r.Config {
		if strings.Contains(k+v, "AWS") || strings.Contains(v, "do-not-keep") || k == "PATH" {
			t.Errorf("%s=%s is kept", k, v)
		}
	}
	if len(text.Findings) != 1 || text.Findings[0].Subject != "NCCL_NET_GDR_LEVEL" {
		t.Errorf("%+v", text.Findings)
	}
	// Version 1 with the spelling of 2.17.3 to 2.17.8, wrong elements and no iteration times.
	v1 := strings.NewReplacer(`"version":3`, `"version":1`, "average_bus_bandwidth", "average_bus_bandwidith", `{"bandwidth"`,
		`{"bandwidith"`, `"okay":"true"`, `"okay":"false"`, `"count":0,"okay"`, `"count":7,"okay"`, `"nwrong":0.0`,
		`"nwrong":7.0`).Replace(jsonV3)
	a, b := strings.Index(v1, `"out_of_place_per_iter"`), strings.Index(v1, `"in_place"`)
	text, all = importText(t, v1[:a]+v1[b:])
	if w := text.Runs[0]; *w.Average != 41.297762 || !w.Failed || !text.Bad() || *all[0].Wrong != 7 ||
		len(all[0].Seconds) != 1 || all[0].Seconds[0] != 812.5e-6 {
		t.Errorf("version 1: %+v, %+v", w, all[0])
	}
	// A truncated report gives its complete rows.
	text, all = importText(t, jsonV3[:strings.Index(jsonV3, `"out_of_bounds"`)])
	if len(all) != 1 || text.Runs[0].State != parser.NoSummary || len(text.Warnings) == 0 {
		t.Errorf("cut off: %+v, %d records", text, len(all))
	}
	// Two reports in one file.
	if text, all = importText(t, jsonV3+"\n"+jsonV3); len(text.Runs) != 2 || len(all) != 2 || all[0].Run == all[1].Run {
		t.Errorf("two reports: %+v", text)
	}
}

func TestOtherJSON(t *testing.T) {
	text, all := importText(t,
		`[{"numCycle":0,"name":"AllReduce","nodes":1,"ranks":8,"ranksPerNode":8,"gpusPerRank":1,"size":1048576,"type":"float","redop":"sum","inPlace":0,"time":55.1,"algBw":19.03,"busBw":33.3,"wrong":"0"},
{"name":"all_reduce","nodes":1,"ranks":8,"size":1048576,"type":"float","redop":"sum","inPlace":1,"time":54.9,"algBw":19.1,"busBw":33.42,"wrong":"2"}]`)
	if len(all) != 2 || len(text.Runs) != 1 || !text.Bad() || all[0].InPlace || !all[1].InPlace ||
		all[1].Op != "all_reduce" || *all[1].Wrong != 2 || all[0].Ranks != 8 || !near(all[0].Seconds[0], 55.1e-6) {
		t.Errorf("%+v, %+v", text, all)
	}
	text, all = importText(t, `{
"test_info": {
"test": "RDMA_Write_BW_Test",
"Device": "mlx5_0",
"Mtu": 4096
},
"results": {
"MsgSize": 65536,
"n_iterations": 5000,
"BW_peak": 392.38,
"BW_average": 392.34,
"MsgRate": 0.748336
}
}`)
	if len(all) != 1 || all[0].Op != "write_bw" || !near(*all[0].Stated.Algbw, 49.0425) || !near(*all[0].Stated.Peak, 49.0475) {
		t.Errorf("perftest in Gb/s: %+v %+v", text, all)
	}
	if _, all = importText(t,
		`{"test_info":{"test":"Send_BW_Test"},"results":{"MsgSize":65536,"n_iterations":1000,"BW_peak":0.00,`+
			`"BW_average":44756.50,"MsgRate":0.716104}}`); len(all) != 1 ||
		!near(*all[0].Stated.Algbw, 46.930592) || all[0].Stated.Peak != nil {
		t.Errorf("perftest in MiB/s: %+v", all)
	}
	for _, nothing := range []string{`{}`, `[]`, `[{}]`, `{"a":[1,2,{"size":"x"}]}`, `{"results":`, `{"results":[{"size":1`} {
		if text, all := importText(t, nothing); len(all) != 0 || len(text.Runs) > 1 {
			t.Errorf("%s: %+v", nothing, text)
		}
	}
}

// The output of rccl-tests -Z csv and -Z json changed with its versions. January 2025 has blanks, one object per line
// and "#wrong". August 2025 has numCycle and a list, and its header lacks the column of nodes. May 2026 uses the
// names of the JSON in the CSV.
func TestRcclFiles(t *testing.T) {
	for what, text := range map[string]string{
		"csv of January 2025": "collective, ranks, rankspernode, gpusperrank, size, type, redop, inplace, time, algbw, busbw, #wrong\n" +
			"\"AllReduce\", 2, 16, 8, 1, 1048576, \"float\", \"sum\", 0, 55.660000, 18.839000, 35.323000, \"0\"\n" +
			"\"AllReduce\", 2, 16, 8, 1, 1048576, \"float\", \"sum\", 1, 55.660000, 18.839000, 35.323000, \"N/A\"\n",
		"csv of August 2025": "numCycle,collective,ranks,rankspernode,gpusperrank,size,type,redop,inplace,time,algbw,busbw,#wrong\n" +
			"0,\"AllReduce\",2,16,8,1,1048576,\"float\",\"sum\",0,55.66,18.839,35.323,\"0\"\n" +
			"0,\"AllReduce\",2,16,8,1,1048576,\"float\",\"sum\",1,55.66,18.839,35.323,\"N/A\"\n",
		"csv of May 2026": "numCycle,name,nodes,ranks,ranksPerNode,gpusPerRank,size,type,redop,inPlace,time,algBw,busBw,wrong\n" +
			"0,\"AllReduce\",2,16,8,1,1048576,\"float\",\"sum\",0,55.66,18.839,35.323,\"0\"\n" +
			"0,\"AllReduce\",2,16,8,1,1048576,\"float\",\"sum\",1,55.66,18.839,35.323,\"N/A\"\n",
		"four processes of four GPUs": "numCycle,name,nodes,ranks,ranksPerNode,gpusPerRank,size,type,redop,inPlace,time,algBw,busBw,wrong\r\n" +
			"0,\"AllReduce\",2,4,2,4,1048576,\"float\",\"sum\",0,55.66,18.839,35.323,\"0\"\r\n" +
			"0,\"AllReduce\",2,4,2,4,1048576,\"float\",\"sum\",1,55.66,18.839,35.323,\"N/A\"\r\n",
		"json of January 2025": `{"#wrong":"0","algBw":18.839,"busBw":35.323,"gpusPerRank":1,"inPlace":0,"name":"AllReduce","nodes":2,"ranks":16,"ranksPerNode":8,"redop":"sum","size":1048576,"time":55.66,"type":"float"}
{"#wrong":"N/A","algBw":18.839,"busBw":35.323,"gpusPerRank":1,"inPlace":1,"name":"AllReduce","nodes":2,"ranks":16,"ranksPerNode":8,"redop":"sum","size":1048576,"time":55.66,"type":"float"}`,
		"json of August 2025": `[{"numCycle":0, "name":"AllReduce", "nodes":2, "ranks":16, "ranksPerNode":8, "gpusPerRank":1, "size":1048576, "type":"float", "redop":"sum", "inPlace":0, "time":55.660000, "algBw":18.839000, "busBw":35.323000, "wrong":"0"},
{"numCycle":0, "name":"AllReduce", "nodes":2, "ranks":16, "ranksPerNode":8, "gpusPerRank":1, "size":1048576, "type":"float", "redop":"sum", "inPlace":1, "time":55.660000, "algBw":18.839000, "busBw":35.323000, "wrong":"N/A"}]`,
		"in an object of another tool": `{"host":"a","results":[{"name":"AllReduce","nodes":2,"ranks":16,"size":1048576,"type":"float","redop":"sum","inPlace":0,"time":55.66,"algBw":18.839,"busBw":35.323,"wrong":0},
{"name":"AllReduce","nodes":2,"ranks":16,"size":1048576,"type":"float","redop":"sum","inPlace":1,"time":55.66,"algBw":18.839,"busBw":35.323}]}`,
	} {
		got, all := importText(t, text)
		if len(got.Runs) != 1 || len(all) != 2 || len(got.Warnings) > 0 || got.Runs[0].Rows != 2 {
			t.Errorf("%s: %+v, %d records", what, got, len(all))
			continue
		}
		for i, r := range all {
			if r.Op != "all_reduce" || r.Ranks != 16 || r.Nodes != 2 || r.Bytes != 1<<20 || r.Dtype != "float" ||
				r.Redop != "sum" || r.InPlace != (i == 1) ||
				r.Seconds[0] != 55.66e-6 || *r.Stated.Algbw != 18.839 || *r.Stated.Busbw != 35.323 ||
				(r.Wrong == nil) != (i == 1) || r.Engine != "rccl" || r.Launch != 0 {
				t.Errorf("%s: %+v", what, r)
			}
		}
	}
}

// Each operation and number of ranks is a run, each cycle is a launch, and wrong data is detected.
func TestRcclWorlds(t *testing.T) {
	text := "numCycle,name,nodes,ranks,ranksPerNode,gpusPerRank,size,type,redop,inPlace,time,algBw,busBw,wrong\n"
	for _, name := range []string{"AllReduce", "AllGather"} {
		for cycle := range 2 {
			for size := range 3 {
				text += fmt.Sprintf("%d,%q,1,8,8,1,%d,\"float\",\"sum\",0,55.66,18.839,35.323,\"%d\"\n", cycle, name,
					1024<<size, size*cycle)
			}
		}
	}
	got, all := importText(t, text)
	if len(got.Runs) != 2 || len(all) != 12 || !got.Bad() || got.Runs[0].Op != "all_reduce" || got.Runs[1].Op != "all_gather" ||
		!got.Runs[0].Failed || all[3].Launch != 1 || *all[5].Wrong != 2 || all[0].Run == all[6].Run || got.Runs[1].Rows != 6 {
		t.Errorf("%+v, %+v", got, all)
	}
}

// A single row of a report is imported, and so is version 2, which has no iteration times.
func TestNcclJSONParts(t *testing.T) {
	a := strings.Index(jsonV3, `{"size":33554432`)
	_, all := importText(t, jsonV3[a:strings.Index(jsonV3, `],`+"\n"+`"out_of_bounds"`)])
	if len(all) != 1 || all[0].Bytes != 33554432 || all[0].Op != "all_reduce" || len(all[0].Seconds) != 3 {
		t.Errorf("a row alone: %+v", all)
	}
	a, b := strings.Index(jsonV3, `,"times_us"`), strings.Index(jsonV3, `},`+"\n"+`"in_place"`)
	_, all = importText(t, jsonV3[:a]+jsonV3[b:])
	if len(all) != 1 || len(all[0].Seconds) != 1 || all[0].Seconds[0] != 812.5e-6 || *all[0].Stated.Min != 800e-6 ||
		*all[0].Stated.Max != 830e-6 || *all[0].Stated.P99 != 830e-6 {
		t.Errorf("without single times: %+v", all)
	}
}

// A repeated sweep is recognized even if it begins with several rows of size 0.
func TestCyclesFromZero(t *testing.T) {
	row := "%12d  %12d     float     sum      -1    12.00  %6.2f  %6.2f       0    12.00  %6.2f  %6.2f       0\n"
	text := "#       size         count      type   redop    root     time   algbw   busbw #wrong     time   algbw   busbw #wrong\n"
	for range 3 {
		for _, n := range []int64{0, 0, 0, 1 << 20, 2 << 20} {
			r := float64(n) / 12e3
			text += fmt.Sprintf(row, n, n/32, r, r*7/8, r, r*7/8)
		}
	}
	got, all := importText(t, text)
	if len(got.Runs) != 1 || len(all) != 30 || all[29].Launch != 2 || all[0].Launch != 0 {
		t.Errorf("%+v, %d records", got, len(all))
	}
}
