package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/record"
)

// perftestFlags are the flags of busbw link that choose its port, its attributes and its memory as perftest does.
type perftestFlags struct {
	device, memory string
	port, cuda     int
	gbits          bool
	variables      map[string]string // the NCCL variables that flags override
}

func (f *linkFlags) addPerftestFlags(fl *pflag.FlagSet) {
	p := &f.perftest
	fl.StringVarP(&p.device, "ib-dev", "d", "", "RDMA device of each node, such as mlx5_0")
	fl.IntVarP(&p.port, "ib-port", "i", 1, "port of that device; without -d, of the first device on which it is active")
	fl.IntVarP(&f.MTU, "mtu", "m", 0, "path MTU in bytes: 256, 512, 1024, 2048 or 4096 (default: the ports' active MTU)")
	p.variables = map[string]string{}
	for _, v := range []struct{ name, letter, variable, usage string }{
		{"gid-index", "x", "NCCL_IB_GID_INDEX", "GID `index` on RoCE"},
		{"tclass", "", "NCCL_IB_TC", "traffic `class`"},
		{"sl", "S", "NCCL_IB_SL", "service `level`"},
		{"qp-timeout", "u", "NCCL_IB_TIMEOUT", "`exponent` of the queue pairs' timeout"},
	} {
		fl.FuncP(v.name, v.letter, v.usage+"; overrides "+v.variable, func(value string) error {
			p.variables[v.variable] = value
			_, _, err := rdma.ParseSettings(p.variables)
			return err
		})
	}
	fl.IntVar(&p.cuda, "use_cuda", 0, "put the buffers on CUDA device `N` of each node")
	fl.StringVar(&p.memory, "memory", record.MemoryHost, "memory of the buffers: host, or gpu for the GPU nearest to the port")
	setValues(fl, "memory", []string{record.MemoryHost, bench.MemoryGPU})
	fl.BoolVar(&p.gbits, "report_gbits", false, "show Gb/s in the table's rows; --min and all other output stay in GB/s")
	fl.BoolP("CPU-freq", "F", false, "no effect: busbw's clock does not depend on the CPU's frequency")
}

// resolvePerftest validates those flags, and turns them into options.
func (f *linkFlags) resolvePerftest(fl *pflag.FlagSet) error {
	p := &f.perftest
	namesPort := fl.Changed("ib-dev") || fl.Changed("ib-port")
	switch {
	case namesPort && len(f.Rails) > 0:
		return errors.New("-d and -i cannot be combined with --rails")
	case strings.ContainsAny(p.device, ":,+") || p.device == "" && fl.Changed("ib-dev"):
		return fmt.Errorf("-d %q: expected one device, such as mlx5_0; -i selects its port", p.device)
	case p.port < 1 || p.port > 255:
		return fmt.Errorf("-i %d: expected a port from 1 to 255", p.port)
	case !slices.Contains([]int{0, 256, 512, 1024, 2048, 4096}, f.MTU):
		return fmt.Errorf("-m %d: expected 256, 512, 1024, 2048 or 4096", f.MTU)
	case p.memory != record.MemoryHost && p.memory != bench.MemoryGPU:
		return fmt.Errorf("--memory %q: expected host or gpu", p.memory)
	case p.cuda < 0:
		return fmt.Errorf("--use_cuda %d: expected the number of a CUDA device", p.cuda)
	case fl.Changed("use_cuda") && fl.Changed("memory") && p.memory == record.MemoryHost:
		return errors.New("--use_cuda and --memory host cannot be combined")
	}
	if namesPort {
		f.Rails = []string{fmt.Sprintf("%s:%d", p.device, p.port)}
	}
	if p.device != "" {
		p.variables[ncclenv.HCAName] = "" // it must not hide the device
	}
	if fl.Changed("use_cuda") {
		f.GPU = &p.cuda
	} else if p.memory == bench.MemoryGPU {
		f.GPU = new(launch.NearestGPU)
	}
	if f.GPU != nil && !fl.Changed("test") {
		f.tests = []string{"write_bw", "send_lat"}
	}
	return nil
}

// secondsOrDuration is a duration whose unit defaults to seconds.
type secondsOrDuration time.Duration

func (d *secondsOrDuration) String() string { return time.Duration(*d).String() }
func (d *secondsOrDuration) Type() string   { return "seconds" }

func (d *secondsOrDuration) Set(text string) error {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	parsed, err := time.ParseDuration(text)
	if err != nil {
		return errors.New("expected seconds, or a duration such as 500ms or 2m")
	}
	*d = secondsOrDuration(parsed)
	return nil
}

// addPerftestName lets a flag be given by the name that perftest has for it. Help does not show that name.
func addPerftestName(fl *pflag.FlagSet, perftest, name string) {
	others := fl.GetNormalizeFunc()
	fl.SetNormalizeFunc(func(fl *pflag.FlagSet, given string) pflag.NormalizedName {
		if given == perftest {
			given = name
		}
		return others(fl, given)
	})
}

// perftestFlagError is flagError with the reason for each flag that only perftest has.
func perftestFlagError(cmd *cobra.Command, err error) error {
	absent, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return flagError(cmd, err)
	}
	flag := "--" + absent.GetSpecifiedName()
	if absent.GetSpecifiedShortnames() != "" {
		flag = flag[1:]
	}
	for _, group := range unsupportedPerftestFlags() {
		if slices.Contains(strings.Fields(group.flags), flag) {
			return usageError{fmt.Errorf("%s of perftest is not supported: %s", flag, group.reason)}
		}
	}
	return flagError(cmd, err)
}

type refusedFlags struct{ flags, reason string }

// unsupportedPerftestFlags lists the other flags of perftest's src/perftest_parameters.c.
func unsupportedPerftestFlags() []refusedFlags {
	return []refusedFlags{
		{"-p --port -Z --server -P --client --bind_source_ip --ipv6-addr --dont_xchg_versions",
			"the workers replace its server and client; name the nodes with --ssh, or use --join"},
		{"-R --rdma_cm -z --comm_rdma_cm", "queue pairs connect without rdma_cm, as in NCCL; omit it"},
		{"-T --tos", "it is an option of rdma_cm; pass the same value to --tclass"},
		{"-c --connection -g --mcg -M --MGID --connectionless --log_dci_streams --log_active_dci_streams",
			"busbw always uses RC queue pairs, as NCCL does; omit it"},
		{"-A --atomic_type --write_with_imm --send_with_imm --unsolicited_write", "the tests are plain write, read and send (--test)"},
		{"-O --dualport --report-per-port", "a link test measures one port; busbw pairs measures all"},
		{"-e --events -X --vector --cqe_poll --disable_dynamic_polling", "busbw polls for completions, in batches of a fixed size"},
		{"-I --inline_size", "latency tests in host memory send inline whatever fits, and other tests nothing"},
		{"-r --rx-depth -o --outs -Q --cq-mod -l --post_list --recv_post_list --use-srq --no_lock --use_old_post_send",
			"busbw sizes and fills the queues itself; only -q and -t change them"},
		{"-f --margin --perform_warm_up", "busbw always warms up before it measures; omit it"},
		{"-N --noPeak", "busbw reports the median, and no peak; omit it"},
		{"--run_infinitely --wait_destroy", "a test ends after -D, at most 24h; busbw watch runs without an end"},
		{"--reversed --report-both", "a result has one direction, or with -b the slower; swap the members for the other"},
		{"-w --limit_bw -y --limit_msgrate", "the only threshold is --min, in GB/s"},
		{"-C --report-cycles -H --report-histogram --report-histogrm -U --report-unsorted --out_json --out_json_file",
			"--format json and the file of --output have the samples, in seconds"},
		{"-W --report-counters --cpu_util", "a link test records only times; busbw pairs also records the ports' counters"},
		{"-V --version", "use busbw version"},
		{"--pkey_index", "set NCCL_IB_PKEY"},
		{"--retry_count", "set NCCL_IB_RETRY_CNT"},
		{"--disable_pcie_relaxed", "set NCCL_IB_PCI_RELAXED_ORDERING=0"},
		{"--ipv6", "select the GID with -x, or set NCCL_IB_ADDR_FAMILY=AF_INET6"},
		{"-L --hop_limit --flow_label --dlid --force-link --use_ooo --no_enhanced_reorder --congest_type --tph_mem --cpu_id --ph",
			"busbw takes this attribute from the port, or leaves its default"},
		{"--burst_size --typical_pkt_size --rate_limit --rate_limit_type --rate_units --latency_gap", "busbw always sends at full rate"},
		{"--use_cuda_dmabuf --use_cuda_pcie_mapping --use_data_direct",
			"--use_cuda tries data-direct, dma-buf and nvidia_peermem in this order, and prints which it used; omit it"},
		{"--use_cuda_bus_id", "pass the GPU's number to --use_cuda, or use --memory gpu for the nearest"},
		{"--use_rocm --use_rocm_dmabuf --use_musa --use_musa_bus_id --use_musa_dmabuf --use_musa_pcie_mapping --use_neuron " +
			"--use_neuron_dmabuf --use_hl --use_mlu --use_mlu_dmabuf --use_opencl --opencl_platform_id --use_ib_dm_dmabuf " +
			"--cuda_mem_type --gpu_touch --mmap --mmap-offset --odp --use_hugepages --use-null-mr --mr_per_qp",
			"the buffers are one pinned region of plain host memory, or of CUDA device memory (--use_cuda)"},
		{"--data_validation --data_validation_debug --payload_file_path",
			"tests in GPU memory always validate a pattern of their own; busbw pairs also does so in host memory"},
		{"--pin_cores --numa_node --disable_numa", "busbw pins its own threads; start the worker under taskset to restrict them"},
		{"--aes_xts --encrypt_on_tx --sig_before --aes_block_size --kek_path --credentials_path --data_enc_keys_number " +
			"--data_enc_key_app_path --sig_offload", "busbw uses no offload for encryption or signatures"},
		{"-B --source_mac -E --dest_mac -J --dest_ip -j --source_ip -K --dest_port -k --source_port -Y --ethertype -v --mac_fwd " +
			"-G --use_rss --remote_mac --local_mac --remote_ip --local_ip --remote_port --local_port --tcp --raw_ipv6 " +
			"--promiscuous --sniffer --raw_mcast --flows --flows_burst --reply_every --vlan_en --vlan_pcp",
			"it is for raw Ethernet, and busbw uses RC queue pairs"},
	}
}
