package record

import (
	"time"
)

// HistoryEntry summarizes one results file in the index of its directory.
type HistoryEntry struct {
	File     string    `json:"file"` // name within the directory
	Size     int64     `json:"size"` // in bytes; Size and Changed detect a stale entry
	Changed  time.Time `json:"changed"`
	Time     time.Time `json:"time"`  // of the first record, or of the file if no record has a time
	Ended    time.Time `json:"ended"` // likewise of the last record; absent from the indexes of older releases
	Runs     []string  `json:"runs"`
	Commands []string  `json:"commands"` // that wrote the file
	Ops      []string  `json:"ops"`
	Source   string    `json:"source"`
	Records  int       `json:"records"`
	Launches int       `json:"launches"`
	Ranks    int       `json:"ranks"` // maximum over the records, all groups together
	Nodes    int       `json:"nodes"`
	Least    int64     `json:"least_bytes"`
	Most     int64     `json:"most_bytes"`
	Best     *float64  `json:"best_busbw_gb_per_s,omitempty"`
	BestIs   string    `json:"best_is,omitempty"` // the case of the best busbw
	Wrong    int       `json:"wrong"`             // records with wrong data
	Failed   int       `json:"failed"`            // records without a result
	Planned  int       `json:"planned,omitempty"` // records planned for the last run; 0 if unknown
	Cut      bool      `json:"cut,omitempty"`     // the file is truncated: its run was killed or is still running
	Running  bool      `json:"running,omitempty"` // a command is writing the file
	Problem  string    `json:"problem,omitempty"` // why the file could not be read
}
