package reports

import (
	"bufio"
	"io"

	"busbw/reports/compare"
	"busbw/reports/conclusion"
	"busbw/reports/fmtutil"
	"busbw/reports/guard"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/stats"
	"busbw/reports/store"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// Types of package [record].
type (
	Result         = record.Result
	Timeline       = record.Timeline
	RankTrace      = record.RankTrace
	TraceEvent     = record.TraceEvent
	Straggler      = record.Straggler
	PairLimits     = record.PairLimits
	Gap            = record.Gap
	Gaps           = record.Gaps
	CollectiveTest = record.CollectiveTest
	TestID         = record.TestID
	PairPorts      = record.PairPorts
	RunnerUp       = record.RunnerUp
	Pair           = record.Pair
	PortFault      = record.PortFault
	ErrorCause     = record.ErrorCause
	Limit          = record.Limit
	Verbs          = record.Verbs
	NVLinkUsage    = record.NVLinkUsage
	Waits          = record.Waits
	Cost           = record.Cost
	MemoryUse      = record.MemoryUse
	RankWaits      = record.RankWaits
	Counter        = record.Counter
	Reading        = record.Reading
	Stated         = record.Stated
	Measurement    = record.Measurement
	Verdict        = record.Verdict
	Finding        = record.Finding
	Slot           = record.Slot
	Evidence       = record.Evidence
	Diagnosis      = record.Diagnosis
	GPU            = record.GPU
	Vendor         = record.Vendor
	Throttle       = record.Throttle
	NVLink         = record.NVLink
	LinkEnd        = record.LinkEnd
	XGMI           = record.XGMI
	Fabric         = record.Fabric
	FabricState    = record.FabricState
	FabricStatus   = record.FabricStatus
	Topology       = record.Topology
	NIC            = record.NIC
	GPULink        = record.GPULink
	Affinity       = record.Affinity
	SharedPCIePort = record.SharedPCIePort
	HistoryEntry   = record.HistoryEntry
)

// Constants of package [record].
const (
	Format                = record.Format
	GPUModel              = record.GPUModel
	IntraScope            = record.IntraScope
	CrossScope            = record.CrossScope
	GlobalScope           = record.GlobalScope
	BlockScope            = record.BlockScope
	PairScope             = record.PairScope
	DeviceScope           = record.DeviceScope
	NativeEngine          = record.NativeEngine
	NCCLEngine            = record.NCCLEngine
	NCCLLocal             = record.NCCLLocal
	NCCLSymmetry          = record.NCCLSymmetry
	MPIEngine             = record.MPIEngine
	ModelEngine           = record.ModelEngine
	AutoAlgorithm         = record.AutoAlgorithm
	Barrier               = record.Barrier
	Pipelined             = record.Pipelined
	Blocking              = record.Blocking
	BarrierTimed          = record.BarrierTimed
	PingPong              = record.PingPong
	RunVerb               = record.RunVerb
	LinkVerb              = record.LinkVerb
	WatchVerb             = record.WatchVerb
	MemoryLimit           = record.MemoryLimit
	LoopbackLimit         = record.LoopbackLimit
	ConfidenceLow         = record.ConfidenceLow
	ConfidenceMedium      = record.ConfidenceMedium
	ConfidenceHigh        = record.ConfidenceHigh
	NICLoopback           = record.NICLoopback
	HostToDevice          = record.HostToDevice
	DeviceToHost          = record.DeviceToHost
	GPUToGPU              = record.GPUToGPU
	LinkMemory            = record.LinkMemory
	LinkTCP               = record.LinkTCP
	LinkVerbs             = record.LinkVerbs
	LinkNCCL              = record.LinkNCCL
	LinkNone              = record.LinkNone
	MemoryHost            = record.MemoryHost
	PathSelf              = record.PathSelf
	PathPIX               = record.PathPIX
	PathPXB               = record.PathPXB
	PathPHB               = record.PathPHB
	PathNODE              = record.PathNODE
	PathSYS               = record.PathSYS
	PathXGMI              = record.PathXGMI
	PathUnknown           = record.PathUnknown
	NCCLAlgorithm         = record.NCCLAlgorithm
	NCCLProtocol          = record.NCCLProtocol
	NCCLChannels          = record.NCCLChannels
	NCCLTransports        = record.NCCLTransports
	DeviceName            = record.DeviceName
	DeviceKind            = record.DeviceKind
	CounterTCPRetransmits = record.CounterTCPRetransmits
	StatedMean            = record.StatedMean
	StatedMedian          = record.StatedMedian
	Pass                  = record.Pass
	NA                    = record.NA
	Unknown               = record.Unknown
	Warn                  = record.Warn
	Fail                  = record.Fail
	NVIDIA                = record.NVIDIA
	AMD                   = record.AMD
	ThrottleIdle          = record.ThrottleIdle
	ThrottleClocks        = record.ThrottleClocks
	ThrottlePowerCap      = record.ThrottlePowerCap
	ThrottleHardware      = record.ThrottleHardware
	ThrottleSyncBoost     = record.ThrottleSyncBoost
	ThrottleHeat          = record.ThrottleHeat
	ThrottleHardwareHeat  = record.ThrottleHardwareHeat
	ThrottlePowerBrake    = record.ThrottlePowerBrake
	ThrottleDisplay       = record.ThrottleDisplay
	ThrottleBoard         = record.ThrottleBoard
	ThrottleReliability   = record.ThrottleReliability
	ToGPU                 = record.ToGPU
	ToSwitch              = record.ToSwitch
	ToCPU                 = record.ToCPU
	FabricNone            = record.FabricNone
	FabricNotStarted      = record.FabricNotStarted
	FabricInProgress      = record.FabricInProgress
	FabricCompleted       = record.FabricCompleted
	FabricOK              = record.FabricOK
)

// Errors of package [record].
var (
	ErrNewer = record.ErrNewer
)

// HasWrongData calls [record.HasWrongData].
func HasWrongData(results []Result) bool { return record.HasWrongData(results) }

// Measurements calls [record.Measurements].
func Measurements(results []Result) []Measurement { return record.Measurements(results) }

// AboveWire calls [record.AboveWire].
func AboveWire(op string, algorithm string, ranks int, nodes int) (factor float64, why string) {
	return record.AboveWire(op, algorithm, ranks, nodes)
}

// Worst calls [record.Worst].
func Worst(fs []Finding) Verdict { return record.Worst(fs) }

// Tally calls [record.Tally].
func Tally(fs []Finding) string { return record.Tally(fs) }

// RedactSetting calls [record.RedactSetting].
func RedactSetting(setting string) string { return record.RedactSetting(setting) }

// Types of package [stats].
type (
	Stats = stats.Stats
)

// Describe calls [stats.Describe].
func Describe(sample []float64) (s Stats, ok bool) { return stats.Describe(sample) }

// IsNoisy calls [stats.IsNoisy].
func IsNoisy(sample []float64) bool { return stats.IsNoisy(sample) }

// Median calls [stats.Median].
func Median(sample []float64) float64 { return stats.Median(sample) }

// Percentile calls [stats.Percentile].
func Percentile(sample []float64, p float64) (x float64, ok bool) { return stats.Percentile(sample, p) }

// MedianRanks calls [stats.MedianRanks].
func MedianRanks(n int) (lo int, hi int, ok bool) { return stats.MedianRanks(n) }

// Rate calls [stats.MeanRate].
func Rate(rates []float64, work []float64) (mean float64, ok bool) {
	return stats.MeanRate(rates, work)
}

// RatioInterval calls [stats.RatioInterval].
func RatioInterval(a []float64, b []float64) (interval [2]float64, ok bool) {
	return stats.RatioInterval(a, b)
}

// Noise calls [stats.Noise].
func Noise(launches []float64, n int) (ratio float64, ok bool) { return stats.Noise(launches, n) }

// MannWhitney calls [stats.MannWhitney].
func MannWhitney(a []float64, b []float64) (u float64, p float64) { return stats.MannWhitney(a, b) }

// Holm calls [stats.Holm].
func Holm(p []float64) []float64 { return stats.Holm(p) }

// Types of package [store].
type (
	Writer       = store.Writer
	MemoryBudget = store.MemoryBudget
)

// Errors of package [store].
var (
	ErrNoRun = store.ErrNoRun
)

// Create calls [store.Create].
func Create(name string) (*Writer, error) { return store.Create(name) }

// Append calls [store.Append].
func Append(name string) (*Writer, error) { return store.Append(name) }

// ReadFile calls [store.ReadFile] and [store.Unshare].
func ReadFile(name string) (results []Result, warnings []string, err error) {
	results, warnings, err = store.ReadFile(name)
	return store.Unshare(results), warnings, err
}

// Read calls [store.Read] and [store.Unshare].
func Read(r io.Reader, name string) (results []Result, warnings []string, err error) {
	results, warnings, err = store.Read(r, name)
	return store.Unshare(results), warnings, err
}

// Unpack calls [store.Unpack].
func Unpack(r io.Reader) (text *bufio.Reader, done func(), err error) { return store.Unpack(r) }

// IsRecords calls [store.IsRecords].
func IsRecords(head []byte) bool { return store.IsRecords(head) }

// History calls [store.History].
func History(dir string) ([]HistoryEntry, error) { return store.History(dir) }

// Find calls [store.Find].
func Find(dir string, what string) (string, error) { return store.Find(dir, what) }

// Archive calls [store.Archive].
func Archive(dir string, file string) (archive string, saved int64, err error) {
	return store.Archive(dir, file)
}

// IsAttachments calls [store.IsAttachments].
func IsAttachments(head []byte) bool { return store.IsAttachments(head) }

// ReadAttachments calls [store.ReadAttachments].
func ReadAttachments(r io.Reader, name string) (a Attachments, err error) {
	return store.ReadAttachments(r, name)
}

// Types of package [conclusion].
type (
	Conclusion  = conclusion.Conclusion
	Acceptance  = conclusion.Acceptance
	NodeVerdict = conclusion.NodeVerdict
	Attachments = conclusion.Attachments
	PairTable   = conclusion.PairTable
)

// Conclude calls [conclusion.FromResults]. The results may be a selection, so unlike busbw report it does not require all of a run.
func Conclude(results []Result) Conclusion { return conclusion.FromResults(results) }

// Trouble calls [conclusion.Trouble].
func Trouble(r *Result) string { return conclusion.Trouble(r) }

// ConcludeFindings calls [conclusion.FromFindings].
func ConcludeFindings(fs []Finding, next string) Conclusion {
	return conclusion.FromFindings(fs, next)
}

// Types of package [compare].
type (
	CompareOptions = compare.CompareOptions
	Comparison     = compare.Comparison
	Row            = compare.Row
	Cell           = compare.Cell
	Side           = compare.Side
	SettingCost    = compare.SettingCost
	MeanLoss       = compare.MeanLoss
	SideInfo       = compare.SideInfo
	Differ         = compare.Differ
	NodeRow        = compare.NodeRow
	Trial          = compare.Trial
	Tuning         = compare.Tuning
	Tried          = compare.Tried
	Band           = compare.Band
	Entry          = compare.Entry
	Choice         = compare.Choice
	Drift          = compare.Drift
)

// Constants of package [compare].
const (
	Faster       = compare.Faster
	Slower       = compare.Slower
	Same         = compare.Same
	TooFew       = compare.TooFew
	Wrong        = compare.Wrong
	Beyond       = compare.Beyond
	Failed       = compare.Failed
	Guessed      = compare.Guessed
	FromTraining = record.FromTraining
)

// Errors of package [compare].
var (
	ErrNothingInCommon = compare.ErrNothingInCommon
)

// Compare calls [compare.Compare].
func Compare(sides []Side, o CompareOptions) (*Comparison, error) { return compare.Compare(sides, o) }

// CompareFormats calls [compare.CompareFormats].
func CompareFormats() []string { return compare.CompareFormats() }

// Bands calls [compare.Bands].
func Bands(sizes []int64) int { return compare.Bands(sizes) }

// LeastLaunches calls [compare.LeastLaunches].
func LeastLaunches(tests int) int { return compare.LeastLaunches(tests) }

// Tune calls [compare.Tune].
func Tune(trials []Trial, twice []Result, margin float64) (*Tuning, error) {
	return compare.Tune(trials, twice, margin)
}

// TuningFormats calls [compare.TuningFormats].
func TuningFormats() []string { return compare.TuningFormats() }

// Types of package [render].
type (
	Live        = render.Live
	TraceWriter = render.TraceWriter
)

// Errors of package [render].
var (
	ErrNoPlace = render.ErrNoPlace
)

// Formats calls [render.Formats].
func Formats() []string { return render.Formats() }

// Render calls [render.Render].
func Render(w io.Writer, name string, results []Result) error {
	return render.Render(w, name, results)
}

// ShowsAttachments calls [render.ShowsAttachments].
func ShowsAttachments(format string) bool { return render.ShowsAttachments(format) }

// RenderWith calls [render.RenderWith].
func RenderWith(w io.Writer, name string, results []Result, a Attachments) error {
	return render.RenderWith(w, name, results, a)
}

// NewLive calls [render.NewLive].
func NewLive(w io.Writer, perIteration bool) *Live { return render.NewLive(w, perIteration) }

// Plot calls [render.Plot].
func Plot(w io.Writer, results []Result) error { return render.Plot(w, results) }

// LacksHalf calls [render.LacksHalf].
func LacksHalf(results []Result) bool { return render.LacksHalf(results) }

// FindingFormats calls [render.FindingFormats].
func FindingFormats() []string { return render.FindingFormats() }

// WriteFindings calls [render.WriteFindings].
func WriteFindings(w io.Writer, format string, fs []Finding) error {
	return render.WriteFindings(w, format, fs)
}

// NewTraceWriter calls [render.NewTraceWriter].
func NewTraceWriter(w io.Writer) *TraceWriter { return render.NewTraceWriter(w) }

// Types of package [output].
type (
	FormatList[T any] = fmtutil.FormatList[T]
)

// Constants of package [output].
const (
	TableFormat      = fmtutil.TableFormat
	DetailFormat     = fmtutil.DetailFormat
	PlannerFormat    = fmtutil.PlannerFormat
	NCCLFormat       = fmtutil.NCCLFormat
	CSVFormat        = fmtutil.CSVFormat
	JSONFormat       = fmtutil.JSONFormat
	HTMLFormat       = fmtutil.HTMLFormat
	MarkdownFormat   = fmtutil.MarkdownFormat
	JUnitFormat      = fmtutil.JUnitFormat
	PrometheusFormat = fmtutil.PrometheusFormat
)

// WriteJSON calls [fmtutil.WriteJSON].
func WriteJSON[T any](w io.Writer, v T) error { return fmtutil.WriteJSON(w, v) }

// PlainCell calls [fmtutil.EscapeCSV].
func PlainCell(s string) string { return fmtutil.EscapeCSV(s) }

// Types of package [terminal].
type (
	Terminal = terminal.Terminal
)

// TerminalOf calls [terminal.For].
func TerminalOf(w io.Writer) Terminal { return terminal.For(w) }

// Cut calls [terminal.Shorten].
func Cut(s string, to int) string { return terminal.Shorten(s, to) }

// Draw calls [terminal.Draw].
func Draw(w io.Writer, heads []string, align string, rows [][]string) error {
	return terminal.Draw(w, heads, align, rows)
}

// WriteColumns calls [terminal.WriteColumns].
func WriteColumns(w io.Writer, rows [][]string) error { return terminal.WriteColumns(w, rows) }

// HistoryTable calls [terminal.HistoryTable].
func HistoryTable(all []HistoryEntry) (string, error) { return terminal.HistoryTable(all) }

// SizeText calls [textfmt.Size].
func SizeText(n int64) string { return textfmt.Size(n) }

// TimeText calls [textfmt.Time].
func TimeText(seconds float64) string { return textfmt.Time(seconds) }

// RateText calls [textfmt.Rate].
func RateText(gbps float64) string { return textfmt.Rate(gbps) }

// ShareText calls [textfmt.Percent].
func ShareText(ratio float64) string { return textfmt.Percent(ratio) }

// Clean calls [textfmt.SanitizeCell].
func Clean(s string) string { return textfmt.SanitizeCell(s) }

// Printable calls [textfmt.Printable].
func Printable(s string) string { return textfmt.Printable(s) }

// Hostlist calls [textfmt.Hostlist].
func Hostlist(names []string) string { return textfmt.Hostlist(names) }

// Fault is the error of [Guard].
type Fault = guard.Fault

// Guard calls [guard.Run].
func Guard(stage string, do func() error) error { return guard.Run(stage, do) }

// The keys of [Gaps].
const (
	GapRDMA       = record.GapRDMA
	GapGPUDirect  = record.GapGPUDirect
	GapFarPorts   = record.GapFarPorts
	GapPorts      = record.GapPorts
	GapGPUs       = record.GapGPUs
	GapSharedGPUs = record.GapSharedGPUs
	GapInterface  = record.GapInterface
	GapScopes     = record.GapScopes
)
