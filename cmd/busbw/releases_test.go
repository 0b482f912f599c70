package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/cables"
	"busbw/coordinator/launch"
	"busbw/coordinator/selftest"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/testkit/hosttest"
	"busbw/reports/testkit/skiptest"
)

// TestFilesOfReleases opens the files that earlier releases wrote, and resumes those that it may.
// testdata/releases/README.md lists the commands that made them.
func TestFilesOfReleases(t *testing.T) {
	t.Parallel()
	type checks = map[string]func(*testing.T, releaseFiles)
	first := checks{
		"results":         checkStoredResults,
		"interrupted run": checkStoredInterruptedRun,
		"sweep":           checkStoredSweep,
		"acceptance":      checkStoredAcceptance,
		"profile":         checkStoredProfile,
		"cluster":         checkStoredCluster,
	}
	second := checks{
		"watch history":   checkStoredHistory,
		"cable map":       checkStoredCableMap,
		"worker settings": checkStoredWorkerSettings,
	}
	maps.Copy(second, first)
	third := checks{"node statuses": checkStoredStatuses} // package tuner reads its tuner file
	maps.Copy(third, second)
	fourth := checks{"selftest archive": checkStoredSelftest}
	maps.Copy(fourth, third)
	fifth := checks{"profiles with shares": checkStoredShares}
	maps.Copy(fifth, fourth)
	sixth := checks{"recording": checkStoredRecording} // TestRecordings has one of a GPU node
	maps.Copy(sixth, fifth)
	const oldest, newest = "89571d8", "6a148078"
	releases := map[string]checks{
		oldest: first, "4f6211a": second, "133c6168": third, "9bd7c39f": fourth, "70a2eeae": fifth, "4ae88aaf": fifth,
		"35fba721": fifth, "5659901d": fifth, "a5fd8815": fifth, "6c8af531": fifth, "6af551ee": fifth, "bede2c93": sixth,
		"669074dd": sixth, newest: sixth,
	}
	for release, checks := range releases {
		for name, check := range checks {
			t.Run(release+"/"+name, func(t *testing.T) {
				launches := slices.Contains([]string{"interrupted run", "sweep", "watch history", "node statuses"}, name)
				if testing.Short() && release != newest && release != oldest {
					t.Skip("-short resumes the newest release, and opens the oldest")
				}
				if !launches {
					t.Parallel()
				}
				files := releaseFiles{release: release, dir: t.TempDir()}
				if err := os.CopyFS(files.dir, os.DirFS(filepath.Join("testdata", "releases", release))); err != nil {
					t.Fatal(err)
				}
				check(t, files)
			})
		}
	}
}

// releaseFiles is a writable copy of one release's files.
type releaseFiles struct{ release, dir string }

func (f releaseFiles) path(name string) string { return filepath.Join(f.dir, name) }

// run runs busbw in the directory, checks its exit status and returns its standard output.
func (f releaseFiles) run(t *testing.T, status int, args string) string {
	t.Helper()
	cmd, out, errs := clitest.Command(t, strings.Fields(args)...)
	cmd.Dir = f.dir
	if got := clitest.ExitCode(cmd.Run()); got != status {
		t.Fatalf("busbw %s: exit %d, want %d\n%s%s", args, got, status, out, errs)
	}
	return out.String()
}

func (f releaseFiles) results(t *testing.T, name string, count int) []record.Result {
	t.Helper()
	results, warnings, err := store.ReadFile(f.path(name))
	if err != nil || len(warnings) > 0 || len(results) != count {
		t.Fatalf("%s: %d results, want %d; warnings %q, error %v", name, len(results), count, warnings, err)
	}
	return results
}

func (f releaseFiles) read(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(f.path(name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// checkKeepsFields fails unless the JSON lines in got have every field of the results file, with its value.
func (f releaseFiles) checkKeepsFields(t *testing.T, name, got string) {
	t.Helper()
	decoder, err := zstd.NewReader(bytes.NewReader(f.read(t, name)))
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()
	stored, printed := decodeRecords(t, decoder), decodeRecords(t, strings.NewReader(got))
	if len(stored) == 0 || len(printed) != len(stored) {
		t.Fatalf("%s: %d records printed, %d stored", name, len(printed), len(stored))
	}
	for i, record := range stored {
		for key, want := range record {
			if !reflect.DeepEqual(printed[i][key], want) {
				t.Errorf("%s, record %d: %s is %v, stored as %v", name, i, key, printed[i][key], want)
			}
		}
	}
}

func decodeRecords(t *testing.T, r io.Reader) (records []map[string]any) {
	t.Helper()
	for decoder := json.NewDecoder(r); decoder.More(); {
		var record map[string]any
		if err := decoder.Decode(&record); err != nil {
			t.Fatal(err)
		}
		records = append(records, record)
	}
	return records
}

func checkStoredResults(t *testing.T, f releaseFiles) {
	f.checkKeepsFields(t, "run.jsonl.zst", f.run(t, exitOK, "report --format json run.jsonl.zst"))
	for _, format := range render.Formats() {
		out := f.run(t, exitOK, "report run.jsonl.zst --format "+format)
		if !strings.Contains(out, "all_reduce") {
			t.Errorf("--format %s shows no all_reduce:\n%s", format, out)
		}
	}
}

// checkRefused fails unless a command that resumes name is refused with the name of its release, no file changes, and no reader
// proposes such a command.
func (f releaseFiles) checkRefused(t *testing.T, args, name string) {
	t.Helper()
	output := func(args string) (status int, text string) {
		cmd, out, errs := clitest.Command(t, strings.Fields(args)...)
		cmd.Dir = f.dir
		return clitest.ExitCode(cmd.Run()), out.String() + errs.String()
	}
	before := f.contents(t)
	if status, text := output(args); status != exitUsage || !strings.Contains(text, f.release) {
		t.Errorf("busbw %s: exit %d, want %d and the release\n%s", args, status, exitUsage, text)
	}
	if !maps.Equal(f.contents(t), before) {
		t.Errorf("busbw %s changed the files", args)
	}
	for _, reader := range []string{"report ", "results show "} {
		if _, text := output(reader + name); strings.Contains(text, "--resume") || !strings.Contains(text, "1 of ") {
			t.Errorf("busbw %s%s should count what is stored, and propose no --resume:\n%s", reader, name, text)
		}
	}
}

// contents returns the text of each file, by its path.
func (f releaseFiles) contents(t *testing.T) map[string]string {
	t.Helper()
	texts := map[string]string{}
	err := fs.WalkDir(os.DirFS(f.dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			texts[name] = string(f.read(t, name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

// All earlier releases measured differently from this one.
func checkStoredInterruptedRun(t *testing.T, f releaseFiles) {
	const name = "interrupted.jsonl.zst"
	f.results(t, name, 1)
	const flags = "--local 1x2 --op all_reduce --scope intra --sizes 8,8M,16M -n 30 -w 2 --memory host"
	f.checkRefused(t, "run "+flags+" --resume "+name, name)
	f.checkRefused(t, "run --profile auto --resume "+name, name)
}

func checkStoredSweep(t *testing.T, f releaseFiles) {
	f.results(t, "sweep/02-ALGO=Tree.jsonl.zst", 1)
	clitest.WriteFile(t, f.path("sweep/.busbw-lock"), "") // as a killed sweep leaves it
	f.checkRefused(t, "sweep --resume sweep", "sweep")
}

func checkStoredAcceptance(t *testing.T, f releaseFiles) {
	f.checkKeepsFields(t, "acceptance/results.jsonl.zst", f.run(t, exitOK, "report --format json acceptance"))
	for _, args := range []string{"report acceptance", "report --format html acceptance", "results show acceptance"} {
		out := f.run(t, exitOK, args)
		for _, want := range []string{"local1", "host-name", "all_reduce"} { // a node, a finding, a result
			if !strings.Contains(out, want) {
				t.Errorf("busbw %s does not show %q", args, want)
			}
		}
	}
	// The measurements of a failed acceptance do not pass by themselves.
	failed := bytes.ReplaceAll(f.read(t, "acceptance/report.json"), []byte(`"verdict": "pass"`), []byte(`"verdict": "fail"`))
	failed = bytes.ReplaceAll(failed, []byte(`"verdict": "warn"`), []byte(`"verdict": "fail"`))
	if err := os.WriteFile(f.path("acceptance/report.json"), failed, 0o600); err != nil {
		t.Fatal(err)
	}
	f.run(t, exitFound, "report acceptance/results.jsonl.zst")
	// An acceptance that was killed or had a full disk leaves only its measurements.
	err := os.Mkdir(f.path("killed"), 0o700)
	if err == nil {
		err = os.WriteFile(f.path("killed/results.jsonl.zst"), f.read(t, "acceptance/results.jsonl.zst"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if out := f.run(t, exitFail, "report killed"); !strings.Contains(out, "INCOMPLETE: the acceptance has not stored a verdict") {
		t.Errorf("an acceptance without its report does not say so:\n%s", out)
	}
}

// Scripts read node_status.txt, so the same acceptance must write the same file today.
func checkStoredStatuses(t *testing.T, f releaseFiles) {
	hosttest.NeedNoGPU(t)
	f.run(t, exitOK, "accept --local 2x1 --bytes 8K --time 1ms --watch 0s --min 0.000001 --min-both 0.000001 --output today")
	if got, want := f.read(t, "today/node_status.txt"), f.read(t, "acceptance/node_status.txt"); !bytes.Equal(got, want) {
		t.Errorf("node_status.txt has\n%s\nthe release wrote\n%s", got, want)
	}
}

func checkStoredProfile(t *testing.T, f releaseFiles) {
	profile, err := readProfile(f.path("profile.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var scopes []string
	for _, l := range profile.Limits {
		scopes = append(scopes, l.Scope)
		if l.Test != "all_reduce" || l.Bytes != 64<<10 || l.AtLeast <= 0 || l.Unit != "GB/s" {
			t.Errorf("limit %+v", l)
		}
	}
	if profile.Name != "stored" || !slices.Equal(scopes, []string{"cross", "global", "intra"}) {
		t.Errorf("profile %q has limits for %q", profile.Name, scopes)
	}
}

// A profile with shares, written out or included, requires what it required in its release. The order and the sources may change.
func checkStoredShares(t *testing.T, f releaseFiles) {
	limits := func(text []byte) []map[string]any {
		var profile struct{ Limits []map[string]any }
		if err := json.Unmarshal(text, &profile); err != nil {
			t.Fatal(err)
		}
		for _, limit := range profile.Limits {
			delete(limit, "source")
		}
		return profile.Limits
	}
	stored := limits(f.read(t, "shares.json"))
	for _, name := range []string{"./shares.yaml", "./include.yaml"} {
		today := limits([]byte(f.run(t, exitOK, "profile show --format json "+name)))
		if len(today) != 20 {
			t.Errorf("%s has %d limits, expected 20", name, len(today))
		}
		for _, limit := range stored {
			if !slices.ContainsFunc(today, func(l map[string]any) bool { return reflect.DeepEqual(l, limit) }) {
				t.Errorf("%s lacks the limit %v", name, limit)
			}
		}
	}
}

func checkStoredCluster(t *testing.T, f releaseFiles) {
	var r record.Result
	out := f.run(t, exitOK, "plan cluster.yaml --sizes 1G --algo hierarchical --format json")
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatal(err)
	}
	if r.Nodes != 64 || r.Ranks != 512 || r.Predicted == nil || r.Config["cluster"] != "H100, 8 x NDR" {
		t.Errorf("prediction %s", out)
	}
}

func checkStoredHistory(t *testing.T, f releaseFiles) {
	const name = "watch.jsonl.zst"
	rounds := map[string]int{
		"4f6211a": 7, "133c6168": 9, "9bd7c39f": 6, "70a2eeae": 8, "4ae88aaf": 6, "35fba721": 5, "5659901d": 6, "a5fd8815": 6, "6c8af531": 6,
		"6af551ee": 7, "bede2c93": 6, "669074dd": 7, "6a148078": 2,
	}[f.release]
	count := 2 * rounds
	stored := f.results(t, name, count)
	if out := f.run(t, exitOK, "watch --from "+name); !strings.Contains(out, fmt.Sprint(rounds, " rounds")) {
		t.Errorf("want %d rounds in\n%s", rounds, out)
	}
	cmd, _, _ := clitest.Command(t, "watch", "--local", "2x1", "--every", "1s", "--share", "100", "--output", f.path(name))
	log := &launch.Tail{}
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var results []record.Result
	for deadline := time.Now().Add(2 * time.Minute); len(results) <= count && time.Now().Before(deadline); {
		time.Sleep(20 * time.Millisecond)
		results, _, _ = store.ReadFile(f.path(name)) // it may end in a partly written record
	}
	if err := errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Wait()); err != nil {
		t.Errorf("%v\n%s", err, log)
	}
	if len(results) <= count || !reflect.DeepEqual(results[:count], stored) {
		t.Errorf("%d results, want the %d stored ones and more\n%s", len(results), count, log)
	}
}

func checkStoredCableMap(t *testing.T, f releaseFiles) {
	stored, err := cables.ParseCSV(f.read(t, "cables.csv"), "cables.csv")
	if err != nil || len(stored.Cables) != 16 {
		t.Fatalf("%d cables, want 16; %v", len(stored.Cables), err)
	}
	f.run(t, exitFound, "map --from fabric.txt") // two cables of the example are swapped
	if _, err := os.Stat(f.path("cables.csv.old")); err == nil {
		t.Errorf("the same fabric replaced the stored map with\n%s", f.read(t, "cables.csv"))
	}
}

func checkStoredWorkerSettings(t *testing.T, f releaseFiles) {
	// Enable the keys that the file has as comments.
	text := regexp.MustCompile(`(?m)^# ([a-z-]+: )`).ReplaceAll(f.read(t, "worker.yaml"), []byte("$1"))
	if err := os.WriteFile(f.path("all.yaml"), text, 0o644); err != nil {
		t.Fatal(err)
	}
	const key = "/etc/busbw/key"
	address := "10.0.0.7"
	if f.release == "6a148078" {
		address = "192.0.2.7"
	}
	for name, want := range map[string]config{
		"worker.yaml": {SecretFile: key},
		"all.yaml":    {SecretFile: key, Join: "gpu-01,gpu-02", Iface: "ib0", Advertise: address, DataPorts: "7950-7999"},
	} {
		if got, err := readConfig(f.path(name), false); err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, want)
		}
	}
}

func checkStoredSelftest(t *testing.T, f releaseFiles) {
	decoder, err := zstd.NewReader(bytes.NewReader(f.read(t, "selftest.tar.zst")))
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()
	for archive := tar.NewReader(decoder); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(header.Name, "/nodes/") {
			continue
		}
		data, err := io.ReadAll(archive)
		if err = errors.Join(err, os.WriteFile(f.path(filepath.Base(header.Name)), data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	counts := map[string]int{
		"9bd7c39f": 16, "70a2eeae": 20, "4ae88aaf": 20, "35fba721": 20, "5659901d": 20, "a5fd8815": 20, "6c8af531": 20, "6af551ee": 20,
		"bede2c93": 20, "669074dd": 20, "6a148078": 20,
	}
	f.results(t, "results.jsonl", counts[f.release])
	f.run(t, exitOK, "report results.jsonl")
	layers := json.NewDecoder(bytes.NewReader(f.read(t, "layers.json")))
	layers.DisallowUnknownFields()
	var outcomes []selftest.Outcome
	if err := layers.Decode(&outcomes); err != nil || len(outcomes) != 9 {
		t.Fatalf("%d layers, expected 9: %v", len(outcomes), err)
	}
	if last := outcomes[8]; last.Layer != selftest.DefaultRun || last.Status != selftest.Pass {
		t.Errorf("the last layer is %+v", last)
	}
}

// The recording in a selftest's archive gives the findings that its release found on the live machine.
func checkStoredRecording(t *testing.T, f releaseFiles) {
	if _, err := exec.LookPath("zstd"); err != nil {
		skiptest.Missing(t, "zstd is not installed")
	}
	if out, err := exec.Command("tar", "xf", f.path("selftest.tar.zst"), "-C", f.dir, "--strip-components=1").CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	var live, replayed struct{ Findings []record.Finding }
	nodes, err := os.ReadDir(f.path("nodes"))
	if err != nil || len(nodes) != 1 {
		t.Fatalf("%d nodes, expected 1: %v", len(nodes), err)
	}
	replay := f.run(t, exitOK, "check --format json --root nodes/"+nodes[0].Name())
	if err := errors.Join(json.Unmarshal(f.read(t, "checks.json"), &live), json.Unmarshal([]byte(replay), &replayed)); err != nil {
		t.Fatal(err)
	}
	if len(live.Findings) == 0 {
		t.Fatal("checks.json has no findings")
	}
	for _, want := range live.Findings {
		if want.ID == findingid.ClockOffset { // the coordinator measures it
			continue
		}
		if !slices.ContainsFunc(replayed.Findings, func(g record.Finding) bool { return g.ID == want.ID && g.Verdict == want.Verdict }) {
			t.Errorf("the replay lacks %s with the verdict %s", want.ID, want.Verdict)
		}
	}
}
