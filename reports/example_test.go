package reports_test

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"log"
	"slices"
	"strings"

	"busbw/collectives"
	"busbw/reports"
)

// One all_reduce of 1 GB on eight ranks, which took 10 ms in a run with --min 200.
const resultsFile = `{"format":1,"op":"all_reduce","algorithm":"ring","engine":"native","scope":"intra","dtype":"float","redop":"sum",` +
	`"ranks":8,"nodes":1,"groups":1,"bytes":1000000000,"count":250000000,"seconds":[0.01],"wrong":0,"min_gb_per_s":200}` + "\n"

func Example() {
	results, warnings, err := reports.Read(strings.NewReader(resultsFile), "run.jsonl")
	if err != nil {
		log.Fatal(err)
	}
	for _, w := range warnings {
		fmt.Println("warning:", w)
	}
	c := reports.Conclude(results)
	fmt.Printf("verdict: %s, advice: %q, not judged: %q\n", c.Verdict, c.Advice, c.Unjudged)

	var text bytes.Buffer
	if err := reports.Render(&text, "csv", results); err != nil {
		log.Fatal(err)
	}
	rows, err := csv.NewReader(&text).ReadAll()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("busbw:", rows[1][slices.Index(rows[0], "busbw_gb_per_s")], "GB/s")
	// Output:
	// verdict: fail, advice: "", not judged: ""
	// busbw: 175 GB/s
}

// Programs may also rely on this field.
var _ = collectives.TCPConfig{Via: nil}
