# The targets for developers. The Makefile includes this file; make help-all lists them, and CONTRIBUTING.md says when to run which.

# Building the linter takes minutes, so CI passes the same version from conda-forge as LINT.
LINT_VERSION := 2.12.2
LINT ?= go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$(LINT_VERSION)

.PHONY: release scale test-all race lint nocgo arm64 ptx nvidia kernels test-rdma test-accept test-nodes test-links
.PHONY: bench-rdma bench-peers plan-proof page echarts demo

# These test the artifacts as users get them: the image's root, the .deb in a bare Debian, the arm64 one in QEMU, and the Slurm
# scripts under a real Slurm of three nodes in network namespaces. As root.
DEBIAN := .cache/debian
SYSROOT := $(CURDIR)/.cache/sysroot
.PHONY: test-image test-dockerfile test-packages test-slurm
test-image: needs-packages image ## run the container image (root)
	cmd/busbw/packaging/try-image.sh bin/busbw-image.tar

test-dockerfile: needs-dockerfile ## build the Dockerfile on a local base image, and run the result (root)
	cmd/busbw/packaging/try-dockerfile.sh

test-packages: needs-packages needs-arm64 packages bin/busbw-arm64 $(DEBIAN) ## install and run the packages (root)
	cmd/busbw/packaging/try.sh bin/packages
	cmd/busbw/packaging/try-deb.sh $(DEBIAN) bin/packages
	CC=$(SYSROOT)/cc-arm64 cmd/busbw/packaging/package.sh $(CURDIR)/bin/busbw-arm64 arm64 $(VERSION) $(CURDIR)/bin/packages $(CURDIR)/bin/busbw
	cmd/busbw/packaging/try-arm64.sh bin/packages $(SYSROOT)

test-slurm: needs-packages bin/busbw $(DEBIAN) ## the scripts under a real Slurm (root)
	cmd/busbw/packaging/try-slurm.sh $(DEBIAN) bin/busbw

.PHONY: test-torchrun
test-torchrun: ## the tasks of a real torchrun (micromamba)
	[ -x .cache/torch/bin/torchrun ] || micromamba create -q -y -p $(CURDIR)/.cache/torch -c conda-forge pytorch-cpu
	BUSBW_TORCHRUN=$(CURDIR)/.cache/torch/bin/torchrun go test -count=1 -vet=off -v -run TestRealTorchrun ./cmd/busbw/e2e

$(DEBIAN):
	cmd/busbw/packaging/root.sh $@

bin/busbw-arm64: bin/busbw
	cmd/busbw/packaging/sysroot.sh $(SYSROOT) arm64
	CGO_ENABLED=1 GOARCH=arm64 CC=$(SYSROOT)/cc-arm64 go build -ldflags '-s -w $(LDFLAGS)' -o $@ ./cmd/busbw

# make packages for amd64 and arm64 and every distribution since Debian 11, with container images, checksums and a bill of materials, in bin/release.
release: ## packages and images for amd64 and arm64
	cmd/busbw/packaging/sysroot.sh $(SYSROOT) amd64 arm64
	cmd/busbw/packaging/release.sh $(BUILD) $(SYSROOT) $(CURDIR)/bin/release

# The manifests and the chart on a real API server, with real kubectl and Helm. It needs micromamba for those (700 MB in .cache), iproute2,
# and root or user namespaces. The servers listen on the loopback of their own network namespace, and end with the test.
KUBERNETES := $(CURDIR)/.cache/kubernetes
.PHONY: test-kubernetes
test-kubernetes: needs-test bin/busbw ## the manifests and the Helm chart on a real API server
	cmd/busbw/kubetest/fetch.sh $(KUBERNETES)
	BUSBW_KUBERNETES=$(KUBERNETES)/bin go test -count=1 -timeout 10m -v -run TestKubernetes \
	  -exec 'unshare --user --map-root-user --net --pid --fork --kill-child --mount-proc' ./cmd/busbw/kubetest -busbw $(CURDIR)/bin/busbw

# The guide from the install to the certificate, on three real kubelets with fake GPUs. kubelets.sh says how they are kept away from this
# machine. It needs root, cgroup v1 and micromamba.
.PHONY: test-kubelet
test-kubelet: needs-kubelet image ## the chart and the image on real kubelets (root)
	cmd/busbw/kubetest/kubelets.sh prepare
	go test -count=1 -timeout 45m -v -run TestRealKubelets \
	  -exec '$(CURDIR)/cmd/busbw/kubetest/kubelets.sh run $(CURDIR)/bin/busbw-image.tar' ./cmd/busbw/kubetest

.PHONY: test-no-namespaces
test-no-namespaces: needs-test ## ci-user where user namespaces are denied, and without CI=true (root)
	.ci/fakenode/run --deny-namespaces make test

# Each part also runs alone. PARTS=… selects some, with the same table at the end.
PARTS := race nocgo test-no-namespaces test-histories-more test-deliveries faults test-ssh-outages test-releases \
  test-more-cases test-long-rest test-e2e-rest test-large-watch test-large-soak test-large-accept \
  test-limits test-auto-profile test-nodes-rest test-next-steps test-selftest test-recordings test-defaults-accept test-defaults-data \
  test-rdma test-accept test-ibsim test-nccl test-nccl-timed test-nccl-platforms nvidia \
  test-packages test-image test-dockerfile arm64 test-slurm test-torchrun test-kubernetes test-kubelet page
.PHONY: test-release
test-release: ## the parts below, one at a time; it installs what they need (root)
	.ci/parts $(PARTS)

# needs-GROUP names the Debian packages that are missing. As root with CI=true, it installs them.
needs-%:
	@.ci/needs $*

# The end-to-end tests come last and alone, because some judge how fast each node is. Many wait for timeouts.
E2E := ./cmd/busbw/e2e
# The targets that give figures for the manual do not use the tests' own build, whose limits are inaccurate.
NORMAL_BUILD := BUSBW_TEST_BINARY=$(CURDIR)/bin/busbw
.PHONY: test-long test-e2e
test-all: ## the long forms of all tests; as root also those in network namespaces
	$(MAKE) --keep-going --jobs 1 test-long ci-histories test-e2e

# After make test, AFTER_TEST=1 leaves out the tests that it has run in full. This sets $tests, and $@ to the packages.
SELECT_LONG = set -ef; list=$(if $(AFTER_TEST),$$(go run ./.ci/longtests),". $$(go list ./...)"); set -- $$list; tests=$$1; shift
ONLY = $$tests
SKIP := ^$$
PACKAGE_FILTER := .
test-long:
	$(SELECT_LONG); go test -vet=off -timeout 25m -run "$(ONLY)" -skip '^TestHistoriesOf|$(SKIP)' \
	  $$(printf '%s\n' "$$@" | grep -v /e2e | grep $(PACKAGE_FILTER))

test-e2e:
	$(SELECT_LONG); go test -vet=off -timeout 25m -run "$(ONLY)" -skip '$(SKIP)' -parallel 6 $(E2E)

# A pattern for -run or -skip that matches exactly the tests in a list. It ends in \b, because a second make would expand a dollar sign.
exactly = ^($(subst $() ,|,$(strip $(1))))\b

# CI skips the long forms of these tests, and the parts below run them. These try many seeds or large clusters.
LONG_REST := $(call exactly, TestLikeCoversSeededClusters TestWhatIfNeverBeatsItsLinks TestLikeClaimsNoRateFromSmallSizes \
  TestAccuracy \
  TestHealthyRacksPass TestHealthyRacksPassOnEachAlgorithm TestAutoProfile TestMinutesToAVerdictOnGPUs TestMoreDomainsThanReportedFail \
  TestRetestOfOneNodeOnASlowSwitch TestManyNodesBehindUplinksFitTheBudget TestRetestOfATray TestOversubscription \
  TestRandomDipsFailNoPort TestTrafficBetweenNodes TestCollectivesAllocateNothing)
# These repeat their quick forms with more seeds or cases.
MORE_CASES := $(call exactly, TestNoMixtureHidesAFault TestWorseInputsNeverReassure TestNoPassWithoutEvidence TestAllOutputsAgree \
  TestFirstRandomDeliveries TestFirstDeliveriesWithoutAProfile TestSlowTraysOnTheNetwork TestUnsteadyPortInTheSoakStopsOnlyItsNode \
  TestUplinkThatBecomesSlowBlamesNoNode TestReplacedNodeFailsForItsCableAndNotForBusyUplinks TestAutoProfileOnUnequalSlots \
  TestPartThatIsSlowInAllLongRounds TestNodeAloneOnItsLeafFailsOnlyWithEvidence TestSharedProblemExcludesNoNode \
  TestVariantsAreWhatBashLaunches TestAFailingFileGivesTheFirstLineAndTheStep TestFalseWinnersOfAWorkloadAreRare TestCutAnywhere \
  TestTimesOfNCCLTests TestRandomSequences)
# Likewise, all long forms of these packages, as arguments of grep. They repeat their quick tests with more ranks, types and seeds.
REST_PACKAGES := -e /collectives -e /worker/gpu -e /coordinator/cluster -e /coordinator/pairs
# These measure on a real clock, one test at a time, and noise makes them measure longer.
E2E_REST := $(call exactly, TestMachinesWithRDMA TestPairsStreamInGPUMemory TestPairsOfGPUNodesWithoutRDMA TestOversubscribedUplink \
  TestDefaultAcceptanceNamesAHalfSpeedNode TestRepeatNamesWhatGetsSlower TestAcceptWhenOwnKernelsFail TestAcceptWhenOwnKernelsAreWrong \
  TestSuggestedRetestRuns TestProfileOfPairsAndCheck)
.PHONY: test-long-rest test-more-cases test-e2e-rest
test-more-cases: ## the seeds and cases that CI leaves out
	$(MAKE) test-long AFTER_TEST=1 PACKAGE_FILTER='-v $(REST_PACKAGES)' ONLY='$(MORE_CASES)'

test-long-rest: ## the other long forms that CI leaves out
	$(MAKE) test-long AFTER_TEST=1 PACKAGE_FILTER='-v $(REST_PACKAGES)' ONLY='$(LONG_REST)'
	$(MAKE) test-long AFTER_TEST=1 PACKAGE_FILTER='$(REST_PACKAGES)'

test-e2e-rest: ## the end-to-end tests that CI and make faults leave out (root)
	$(MAKE) test-e2e ONLY='$(E2E_REST)'

# The packages with goroutines, and those that also have locks or atomics. The tests of cmd/busbw run the program in another process.
packages_with = $$(grep -rlE --include='*.go' '$(1)' ./collectives ./coordinator ./rdma ./reports ./worker | xargs -n1 dirname | sort -u)
GO_STATEMENT := ^\s*go (func|[a-zA-Z.]+)\(|\.Go\(
WITH_GOROUTINES = $(call packages_with,$(GO_STATEMENT))
SYNC_IMPORT := "sync(/atomic)?"
CONCURRENT = $(call packages_with,$(GO_STATEMENT)|$(SYNC_IMPORT))
# These tests are slow under the race detector, and have only one goroutine.
SEQUENTIAL := TestPrefilterPassesMatches|TestCheckFindsEveryMutation|TestCheckFindsRandomMutations|TestHistoriesOfAccept|TestHistoriesOfParts
# Without GORACE, each process that a test starts would sleep for a second at exit.
RACE := GORACE=atexit_sleep_ms=0 go test -race -short -vet=off -timeout 25m -skip '$(SEQUENTIAL)'
race: ## the race detector on every package with goroutines, locks or atomics
	$(RACE) $(CONCURRENT)

# The rules for new code need the git history. With -trimpath, cached cgo output can point into another checkout, whose
# files the linters would then read.
lint: GOFLAGS := $(filter-out -trimpath,$(GOFLAGS))
lint: ## golangci-lint, and the module's files
	code=0; $(LINT) run ./... ./.ci/fakenode ./.ci/longtests ./.ci/mutate || code=1; \
	  ! git cat-file -e '133c6168^{commit}' 2>/dev/null || $(LINT) run -c .ci/new-code.yml ./... || code=1; \
	  go mod tidy -diff && go mod verify && exit $$code

# The steps of .ci/run. Each is the part of a longer target that every change must pass.
.PHONY: ci-install ci-lint ci-user ci-gcc ci-ptx ci-histories ci-e2e ci-nodes ci-rdma ci-nccl ci-race ci-race-measure ci-race-build ci-nocgo
NEWEST_NCCL := 2.32.3
ci-install:
	$(MAKE) $(OLD_GCC)
	apt-get update -qq # the laboratory downloads its kernel
	.ci/needs test long ptx lab
	micromamba create -q -y -p $(CURDIR)/.cache/lint -c conda-forge golangci-lint=$(LINT_VERSION) actionlint=1.7.12
	worker/nccl/realtest/fetch.sh .cache/nccl $(NEWEST_NCCL)

ci-lint:
	$(MAKE) lint LINT=.cache/lint/bin/golangci-lint
	.cache/lint/bin/actionlint

ci-user: needs-test ## make run and make test as an ordinary user on a fake GPU node of a running cluster (root)
	.ci/fakenode/run make test

# The compilers of RHEL 8, and of Ubuntu 22.04 and RHEL 9, with the C library of RHEL 8.
OLD_GCC := .cache/gcc-8.5 .cache/gcc-11
ci-gcc: $(OLD_GCC) ## the C files compile with gcc 8.5 and 11 (micromamba)
	for dir in $^; do .ci/compile-c $$dir/bin/x86_64-conda-linux-gnu-gcc || exit 1; done

.cache/gcc-%:
	micromamba create -q -y -p $(CURDIR)/$@ -c conda-forge gcc_impl_linux-64=$* sysroot_linux-64=2.28

.PHONY: ci-large-pages
ci-large-pages: ## the fake drivers keep their rules with pages of 64 KiB (root)
	go test -count=1 -vet=off -exec "env 'PATH=$(CURDIR)/.ci/large-pages:$$PATH'" ./worker/rulestest

ci-ptx: ## the PTX in the repository is that of the kernels' source
	d=$$(mktemp -d); trap "rm -rf $$d" EXIT; $(MAKE) ptx PTX=$$d && for f in $$d/*.ptx; do cmp $$f $(PTX)/$${f##*/} || exit 1; done

ci-histories: ## 60 random histories of each command
	$(MAKE) test-histories SEEDS=60

# The fake node discards what it compiles, so the later steps would compile the tests again.
.PHONY: ci-test-build ci-long
ci-test-build:
	go list -export -deps -test ./... >/dev/null
	go list -export -deps -tags=quicklimits ./cmd/busbw >/dev/null

ci-long: ## the long forms and the tests that need root, without those of test-more-cases and test-long-rest (root)
	$(MAKE) test-long AFTER_TEST=1 PACKAGE_FILTER='-v $(REST_PACKAGES)' SKIP='$(MORE_CASES)|$(LONG_REST)'

ci-e2e: ## the long end-to-end tests, without the slow links of make faults and test-e2e-rest (root)
	$(MAKE) test-e2e AFTER_TEST=1 SKIP='$(SLOW_LINKS)|$(E2E_REST)'

# In TestRateFaults, too, a healthy node meets the built-in limits.
# test-nodes-rest skips these, so none of them may depend on -all-platforms.
CI_NODES := $(call exactly, TestHealthy TestFaults TestRateFaults TestUntidySite TestDataBetweenGPUNodes TestRealMachines TestSelftestRecordsNoSecret \
  TestOnlySafeAttributesAreOpened)
ci-nodes: ## whole machines: healthy, with each fault once, and at an untidy site (root)
	$(MAKE) test-nodes NODES="-run '$(CI_NODES)'"

ci-rdma: needs-lab ## the laboratory: package rdma, every algorithm, and the program on two machines
	NICE=0 BUSBW_LAB=1 go test -count=1 -vet=off -timeout 20m -skip 'TestAccept|TestRails|TestBusbw(Oddities|Faults|GPU)|TestBusbw/3_machines' ./rdma/lab

ci-nccl: ## the newest real NCCL, without the sweeps that plant a winner (micromamba)
	worker/nccl/realtest/fetch.sh .cache/nccl $(NEWEST_NCCL)
	BUSBW_REAL_NCCL=$(CURDIR)/.cache/nccl go test -short -count=1 -vet=off -timeout 20m ./worker/nccl/realtest

# The tests of worker/gpu mostly compute, so only make race has them.
CI_RACE = $$(echo "$(WITH_GOROUTINES)" | grep -vx -e ./worker/gpu)
ci-race: ## the race detector on most packages that start goroutines
	$(RACE) $(CI_RACE)

ci-race-measure: ## the race detector on an acceptance, a lost node and the selftest
	$(RACE) -run '^(TestAcceptNamesAProfile|TestAcceptWithRefusingWorkers|TestSelftest.*)$$' ./coordinator/measure

ci-race-build:
	go list -race -export -deps -test $(CI_RACE) ./coordinator/measure >/dev/null

ci-nocgo: ## without cgo, the program compiles and its stubs refuse
	CGO_ENABLED=0 go vet ./cmd/busbw ./rdma ./worker/gpu ./worker/nccl ./worker/node ./worker/nvml
	CGO_ENABLED=0 go test -vet=off -run TestStubsRefuse ./worker/node

# The releases are built from the git history.
RELEASES := 89571d8 4f6211a 133c6168 9bd7c39f 70a2eeae 4ae88aaf 35fba721 5659901d a5fd8815 6c8af531 6af551ee bede2c93 669074dd 6a148078
.PHONY: test-releases
test-releases: $(RELEASES:%=.cache/releases/busbw-%) ## workers and coordinators of earlier releases with this one
	BUSBW_RELEASES=$(CURDIR)/.cache/releases go test -count=1 -vet=off -run TestEarlierReleases $(E2E)

.cache/releases/busbw-%:
	d=$$(mktemp -d); trap "rm -rf $$d" EXIT; git archive -o $$d/source.tar $* && tar -C $$d -xf $$d/source.tar && \
	  go build -C $$d -ldflags '-w -X main.version=$*' -o $(CURDIR)/$@ ./cmd/busbw

# Only the packages that have other code without cgo; the end-to-end tests cover the rest.
NOCGO := $(E2E) ./rdma/... ./worker/...
nocgo: ## the tests without cgo
	CGO_ENABLED=0 go test -short -vet=off $(NOCGO)

.PHONY: prepare
prepare: needs-packages needs-arm64 bin/busbw-arm64 $(DEBIAN) $(RELEASES:%=.cache/releases/busbw-%) ## download and compile ahead of test-release (root)
	worker/nvidiatest/fetch.sh $(NVIDIA)
	worker/nccl/realtest/fetch.sh .cache/nccl
	cmd/busbw/kubetest/fetch.sh $(KUBERNETES)
	go list -race -export -deps -test $(CONCURRENT) >/dev/null
	CGO_ENABLED=0 go list -export -deps -test ./cmd/busbw $(NOCGO) >/dev/null

# RDMA on real kernel verbs: emulated machines with Soft-RoCE devices. It took 16 minutes on 2 cores, beside another test.
test-rdma: needs-lab ## RDMA in the laboratory
	BUSBW_LAB=1 go test -count=1 -timeout 40m -skip TestAccept ./rdma/lab

# busbw accept on three such machines, of which one has a fault. It takes 5 minutes on 2 idle cores.
test-accept: needs-lab ## an acceptance in the laboratory
	BUSBW_LAB=1 go test -count=1 -timeout 40m -run TestAccept ./rdma/lab

# opensm and infiniband-diags on a fabric that ibsim simulates, in a network namespace; as root.
.PHONY: test-ibsim
test-ibsim: needs-ibsim ## the InfiniBand tools on a simulated fabric (root)
	BUSBW_IBSIM=1 go test -count=1 -timeout 5m ./rdma/ibsimtest

# The program on whole machines as customers have them, healthy and with a fault each; as root.
test-nodes: ## whole machines, healthy and with faults (root)
	BUSBW_NODES=1 go test -count=1 -vet=off -timeout 30m ./worker/nodetest $(NODES)

# make test-nodes plants only some of these faults.
.PHONY: test-selftest test-recordings
ALL_SELFTESTS := BUSBW_NODES=1 BUSBW_SELFTEST=1 go test -count=1 -timeout 30m ./worker/nodetest
test-selftest: ## busbw selftest on every platform, and with a failure, a hang and a crash in each layer (root)
	$(ALL_SELFTESTS) -run Selftest -skip SelftestRecords

test-recordings: ## the selftest's recording of every platform, real machine and fault gives the live findings (root)
	$(ALL_SELFTESTS) -run SelftestRecords

# make test-nodes accepts only a few platforms.
.PHONY: test-platforms test-limits test-auto-profile test-nodes-rest
ALL_PLATFORMS := cd worker/nodetest && BUSBW_NODES=1 go test -count=1 -vet=off -timeout 40m -all-platforms
test-platforms: test-limits test-auto-profile test-nodes-rest ## test-limits, test-auto-profile and test-nodes-rest

test-limits: ## two modelled nodes of each NVIDIA platform against the built-in limits (root)
	$(ALL_PLATFORMS) -run '^TestShippedLimits$$'

test-auto-profile: ## the same against the profile auto (root)
	$(ALL_PLATFORMS) -run '^TestAutoProfile$$'

test-nodes-rest: ## the other tests of whole machines, on every platform (root)
	$(ALL_PLATFORMS) -skip '^TestShippedLimits$$|^TestAutoProfile$$|Selftest|^TestNextStepsEndOnLarge|$(CI_NODES)'

.PHONY: test-next-steps
test-next-steps: ## no next step leads back to itself, on one node of each large platform (root)
	$(ALL_PLATFORMS) -run '^TestNextStepsEndOnLarge'

# The modelled run takes over a minute of CPU for a small size, because it has thousands of iterations.
.PHONY: test-defaults test-defaults-accept test-defaults-data test-defaults-small
test-defaults: ## run and accept without tuning flags on two fake HGX H100 nodes (root)
	cd worker/nodetest && BUSBW_NODES=1 go test -count=1 -timeout 3h -v -run TestDefaults -defaults

test-defaults-accept: ## accept without tuning flags on two fake HGX H100 nodes (root)
	cd worker/nodetest && BUSBW_NODES=1 go test -count=1 -vet=off -timeout 55m -v -run TestDefaults/accept -defaults

test-defaults-data: ## run without tuning flags on two fake HGX H100 nodes, with real data (root)
	cd worker/nodetest && BUSBW_NODES=1 go test -count=1 -vet=off -timeout 55m -v -run TestDefaults/data -defaults

# Most of its time goes to the sweeps.
test-defaults-small: ## the first commands and their next steps, without tuning flags, on each small machine and cluster (root)
	cd worker/nodetest && BUSBW_NODES=1 go test -count=1 -vet=off -timeout 3h -v -run 'TestSmall.*WorkByDefault' -defaults -all-platforms

# Each takes a few seconds.
.PHONY: test-sequences
SEQUENCES := 120
test-sequences: ## more random sequences of cases on fake GPUs and NICs (root)
	cd worker/runner && go test -count=1 -timeout 60m -run TestRandomSequences -sequences $(SEQUENCES)

# The real program on fake HGX H100 nodes with a modelled clock, as root (docs/evidence/speed.md). BENCH=/2x8 selects rows.
.PHONY: bench-gpu
bench-gpu: ## modelled bandwidth of the GPU data path (root)
	cd worker/nodetest && BUSBW_NODES=1 go test -count=1 -timeout 60m -run 'TestBenchGPU$$$(BENCH)' -bench-gpu

.PHONY: bench-gpu-auto
bench-gpu-auto: ## --algo auto beside the best algorithm on the same model (root)
	cd worker/nodetest && BUSBW_NODES=1 go test -count=1 -timeout 90m -run 'TestBenchGPUAuto$(BENCH)' -bench-gpu

# NCCL is measured too if release 2.31 or later is installed. The bundle's gpu.test does the same on a machine without Go.
.PHONY: bench-one-gpu
bench-one-gpu: gpu-bundle ## AllReduce of 2, 4 and 8 ranks on this machine's first GPU, beside NCCL
	cd bin/$(GPU_BUNDLE) && BUSBW_TEST_ISOLATION=off ./gpu.test -test.v -test.run '^TestBenchOneGPU$$' -busbw ./busbw

# busbw must read what it writes, on simulated nodes. Each test prints its CPU time and peak memory.
.PHONY: test-large-watch test-large-soak test-large-accept
LARGE := go test -count=1 -vet=off -timeout 60m -v
test-large-watch: ## a watch of 32 nodes fills its history twice, and is restarted
	$(LARGE) -run '^TestLargeWatch$$' ./coordinator/measure -large

test-large-soak: ## run --soak 24h on 64 nodes opens with report and --resume
	$(LARGE) -run '^TestLargeSoak$$' ./cmd/busbw -large

test-large-accept: ## an acceptance of 2000 nodes writes its certificate (8 GB of memory)
	GOMEMLIMIT=7GiB $(LARGE) -run '^TestLargeAcceptance$$' ./cmd/busbw -large

# Whole acceptances of simulated HGX H100 nodes, with their modelled times. ACCEPT lists the numbers of nodes.
ACCEPT := 100 1024
.PHONY: bench-accept
bench-accept: ## CPU time of the coordinator in an acceptance
	go test -count=1 -timeout 30m -v -run TestCostOfAnAcceptance ./coordinator/measure -cost-nodes '$(ACCEPT)'

# busbw pairs on LINKS random clusters with slowed links, starting at seed FROM. Each takes about 20 s.
LINKS := 100
FROM := 0
test-links: build ## how many slow links busbw pairs finds (root)
	$(NORMAL_BUILD) go test -count=1 -timeout 60m -v -run TestFaultsInLinks $(E2E) -links $(LINKS) -links-from $(FROM)

# BEHIND runs for each node count, in which busbw run must name a slow node, NIC or direction. Each takes up to 40 s.
.PHONY: test-behind
BEHIND := 12
test-behind: build ## how many slow nodes busbw run names (root)
	$(NORMAL_BUILD) go test -count=1 -timeout 60m -v -run TestRunNamesStraggler $(E2E) -behind $(BEHIND)

# Not part of CI. It first tests the tool. MUTATE lists packages or Go files.
.PHONY: test-mutations
SEED ?= 1
FAULTS ?= 60
MUTATE ?= ./worker/runner ./worker/judge ./coordinator/accept ./coordinator/profile ./coordinator/pairs ./coordinator/verdict \
  ./reports/conclusion ./reports/compare ./reports/imports/nccllog
test-mutations: ## how many of FAULTS random one-line faults the quick tests catch (SEED, MUTATE)
	go test -vet=off ./.ci/mutate
	go run ./.ci/mutate -seed $(SEED) -n $(FAULTS) $(MUTATE)

# The other targets only replay the fuzzers' seeds.
.PHONY: test-fuzz
FUZZ ?= .
FUZZTIME ?= 3s
test-fuzz: ## each fuzzer whose file or name matches FUZZ, for FUZZTIME
	.ci/fuzz '$(FUZZ)' $(FUZZTIME)

# A history runs one goroutine at a time, and a second CPU only adds wake-ups.
.PHONY: test-histories test-histories-more
FIRST_SEED ?= 1
SEEDS ?= 10000
test-histories: ## the rules for verdicts, on SEEDS random histories of each command
	go test -count=1 -vet=off -timeout 0 -cpu 1 -run '^TestHistoriesOf' ./coordinator/measure -first-seed $(FIRST_SEED) -seeds $(SEEDS)

# ROWS=burst selects rows. DELIVERIES replaces the number in each, and 1 also prints its screen.
.PHONY: test-deliveries
DELIVERIES ?= 0
test-deliveries: ## the verdicts on random simulated deliveries with known faults (FIRST_SEED, ROWS)
	GOGC=400 go test -count=1 -vet=off -timeout 0 -cpu 1 -v -run '^TestTableOfDeliveries/^($(ROWS))' ./coordinator/measure \
	  -deliveries -first-seed $(FIRST_SEED) -seeds $(DELIVERIES)

test-histories-more: ## 400 histories of each command after those of CI
	$(MAKE) test-histories FIRST_SEED=61 SEEDS=400

# One node of four is killed, stopped, cut off or loses packets during a run, in network namespaces, as root (docs/evidence/speed.md).
# Then workers and commands are killed and stopped during accept, pairs, sweep, watch and run --soak, on loopback.
# Runs and pair tests must also name the node behind a slow link.
.PHONY: faults
SLOW_LINKS := TestLossyNode|TestPairsFindATinyLink|TestRunNamesStraggler|TestFaultsInLinks|TestSeriesAgrees
faults: build ## what happens when a node fails during a command (root)
	$(NORMAL_BUILD) go test -count=1 -timeout 15m -v -run 'TestFaultMatrix|$(SLOW_LINKS)' $(E2E)
	go test -count=1 -timeout 20m -v -run 'TestCommandFaults|TestHangup|TestHeals' $(E2E) -command-faults

# The coordinator's cost for these node counts (docs/evidence/speed.md).
SCALE := 128 512 2000
# Its last line: MANY real workers on this machine, a tenth of which are killed. Needs 16 GB of memory.
MANY := 256
scale: build ## what thousands of nodes cost
	BUSBW_SCALE="$(SCALE)" go test -count=1 -timeout 20m -p 1 -run TestScale -v ./coordinator/cluster ./coordinator/launch
	$(NORMAL_BUILD) BUSBW_MANY="$(MANY)" go test -count=1 -timeout 20m -run TestManyWorkers -v $(E2E)

# The device kernels for GPUs; the results are in the repository (Debian's clang-19).
# .maxntid: without it a driver's compiler may give a thread more registers than blocks of that size can have. .minnctapersm: four of them
# fill a multiprocessor; for sm_70 that would put registers into memory.
PTX := worker/gpu/kernels
ptx: ## compile the GPU kernels
	for sm in 70 80 90; do clang-19 --target=nvptx64-nvidia-cuda -march=sm_$$sm -nocudalib -ffreestanding -fno-math-errno -ffp-contract=off -O2 -Wall -Werror \
	  -S -o - worker/gpu/kernels/kernels.c | sed -E 's,[ \t]*//.*,,;/^$$/d;s,^\)$$,)\n.maxntid 512\n.minnctapersm 4,' | sed "$$(test $$sm != 70 || echo 's/minnctapersm 4/minnctapersm 3/')" >$(PTX)/sm_$$sm.ptx || exit 1; done

# NVIDIA's own assembler, driver libraries and NCCL, without a GPU: some 210 MB from Debian's archive, into a cache that git ignores.
# The programs that load them have the C library of the same release, and run as a user who cannot make the driver's device files.
NVIDIA := $(CURDIR)/.cache/nvidia
BESIDE := -extldflags=-Wl,--dynamic-linker=$(NVIDIA)/lib/ld-linux-x86-64.so.2,--disable-new-dtags,-rpath,$(NVIDIA)/lib
nvidia: ## test against NVIDIA's assembler and libraries
	worker/nvidiatest/fetch.sh $(NVIDIA)
	go build -ldflags $(BESIDE) -o $(NVIDIA)/busbw ./cmd/busbw
	BUSBW_NVIDIA=$(NVIDIA) go test -count=1 -v -ldflags $(BESIDE) -exec 'unshare --user --map-root-user' ./worker/nvidiatest

# The program on real releases of NCCL, whose kernels do not run. micromamba fetches them into a cache that git ignores:
# 610 MB, and 1.4 GB unpacked. x86-64 only.
.PHONY: test-nccl test-nccl-timed
NCCL_TIMED := 'TestSweepPrintsWorkingTunerLines|TestJobFollowsTheTunerFileOfItsLog'
test-nccl: ## the NCCL engine and the tuner plugin on the real NCCL, without a GPU (micromamba)
	worker/nccl/realtest/fetch.sh .cache/nccl
	BUSBW_REAL_NCCL=$(CURDIR)/.cache/nccl go test -count=1 -vet=off -timeout 20m -skip $(NCCL_TIMED) ./worker/nccl/realtest
	if [ "$$(id -u)" = 0 ]; then $(MAKE) test-nccl-platforms CASES=ci-; else echo "skipped: whole machines need root"; fi

test-nccl-timed: ## sweeps that confirm their tuner files on the real NCCL (micromamba)
	worker/nccl/realtest/fetch.sh .cache/nccl
	BUSBW_REAL_NCCL=$(CURDIR)/.cache/nccl go test -count=1 -vet=off -run $(NCCL_TIMED) ./worker/nccl/realtest

.PHONY: test-nccl-platforms
test-nccl-platforms: ## ports, GIDs, P_Keys and GPUDirect of every platform against the real NCCL's (root, micromamba)
	worker/nccl/realtest/fetch.sh .cache/nccl
	BUSBW_NODES=1 BUSBW_REAL_NCCL=$(CURDIR)/.cache/nccl go test -count=1 -vet=off -timeout 20m -v -run 'TestRealNCCL/^$(CASES)' ./worker/nodetest

# What NVIDIA's assembler makes of the device kernels, as a table, and whether it keeps within its bounds.
kernels: ## registers and predicted speed of the GPU kernels
	worker/nvidiatest/fetch.sh $(NVIDIA)
	BUSBW_NVIDIA=$(NVIDIA) go test -count=1 -v -run TestKernels ./worker/nvidiatest

# Link tests and a ring beside perftest, in the same emulated machines (docs/evidence/speed.md).
# BENCH="ROUNDS PART…": counted, ports, real.
bench-rdma: ## speed beside perftest
	./rdma/lab/bench.sh $(BENCH)

# As root, with valgrind (docs/evidence/speed.md). -o keeps the symbols, which go test otherwise strips.
.PHONY: rdma-budget
rdma-budget: needs-budget ## instructions and system calls for each message over queue pairs (root)
	BUSBW_BUDGET=1 go test -count=1 -v -o bin/rdma.test -run TestBudget ./rdma

# Only collectives has code for each architecture. The golden files hold floating-point results, which arm64 rounds differently.
# make test-packages builds the whole program for arm64.
arm64: needs-arm64 ## the reduction kernels and the golden files on arm64
	GOARCH=arm64 CGO_ENABLED=0 go vet ./collectives/...
	GOARCH=arm64 CGO_ENABLED=0 go test -short -exec qemu-aarch64-static ./collectives/reduce ./reports/compare ./reports/render

# Side by side with the peers that are installed (docs/evidence/speed.md). collectives/baselines/run_peers.sh lists their packages.
bench-peers: build ## speed beside Open MPI, MPICH, Intel MPI and gloo
	./collectives/baselines/bench.sh bin/busbw $(BENCH)

# Two ranks beside the same exchange with no library around it, in short turns: 5 minutes. BEFORE=path measures another build beside it.
.PHONY: bench-bare
bench-bare: build ## speed beside a bare exchange, and beside another build
	go test -C worker/runner -count=1 -timeout 60m -run TestBesideBare -busbw $(CURDIR)/bin/busbw$(addprefix $(comma),$(abspath $(BEFORE))) $(BENCH)
comma := ,

# One run of each command on files and models, at two sizes (docs/evidence/speed.md). BEFORE=path measures another build beside it,
# and BENCH=compare selects rows.
.PHONY: bench-commands
bench-commands: build ## CPU time and peak memory of the commands, beside another build
	go test -C cmd/busbw/costtest -vet=off -timeout 60m -run '^$$' -bench 'Commands/($(BENCH))' -benchtime 1x \
	  -busbw $(CURDIR)/bin/busbw $(addprefix -before ,$(abspath $(BEFORE)))

# Real workers in network namespaces, on shaped links (docs/evidence/speed.md). BENCH=/4x2 selects rows, and WIRE takes the flags
# -wire-rate, -wire-burst, -wire-bytes and -wire-tcp.
.PHONY: bench-wire
bench-wire: needs-wire build ## each algorithm's share of a link, beside Open MPI (root)
	$(NORMAL_BUILD) go test -C $(E2E) -count=1 -vet=off -timeout 60m -run 'TestBenchWire$(BENCH)' -bench-wire $(WIRE)

.PHONY: bench-start test-ssh-outages
bench-start: needs-long needs-wire build ## the start through --ssh, beside mpirun (root)
	$(NORMAL_BUILD) go test -C $(E2E) -count=1 -vet=off -timeout 30m -run 'TestBenchStart$(BENCH)' -bench-start

test-ssh-outages: needs-long ## the workers of --ssh outlast an outage, and end after a long one (root)
	go test -C $(E2E) -count=1 -vet=off -run TestSSHOutages -ssh-outages

# What --algo auto chooses beside the best algorithm by name: shared memory, loopback,
# limited links in network namespaces (root), and queue pairs in the laboratory.
.PHONY: bench-auto
bench-auto: build ## --algo auto beside the best algorithm
	$(NORMAL_BUILD) BUSBW_AUTO=6 go test -count=1 -timeout 30m -run TestAutoBesideAll -v $(E2E)

# How far predictions are off on this machine (docs/evidence/accuracy.md).
plan-proof: build ## how far predictions are off
	./coordinator/plan/proof.sh bin/busbw

# The HTML report in headless Chromium (Debian: chromium, and node with npm):
# no console errors, no requests, axe-core clean, under 2 MB; pictures in
# reports/testkit/pagetest/out. Also that the bundled chart library is what its
# sources give.
page: needs-page ## the HTML report in a browser
	cd reports/testkit/pagetest && npm ci --ignore-scripts --no-audit --no-fund
	rm -rf reports/testkit/pagetest/out && mkdir reports/testkit/pagetest/out
	$(MAKE) --no-print-directory echarts ECHARTS=reports/testkit/pagetest/out/echarts.min.js
	cmp reports/testkit/pagetest/out/echarts.min.js reports/render/page/echarts.min.js
	BUSBW_PAGES=$(CURDIR)/reports/testkit/pagetest/out go test -count=1 -run 'TestHTML|TestPageNamesThePart' ./reports/render ./cmd/busbw
	cd reports/testkit/pagetest && node check.mjs out out/*.html

ECHARTS := reports/render/page/echarts.min.js
echarts: ## bundle the chart library
	cd reports/testkit/pagetest && npx esbuild echarts.js --bundle --minify --format=iife --legal-comments=none --log-level=warning --outfile=$(CURDIR)/$(ECHARTS) \
	  --banner:js='/* Apache ECharts 6.1.0 (Apache-2.0, https://echarts.apache.org), with zrender (BSD-3-Clause) and tslib (0BSD); made by make echarts */'

# Regenerates the console blocks of README.md and docs/, the pages in docs/samples, the stored examples, and the pictures (Debian: chromium).
demo: build ## renew the manual's outputs, sample pages and pictures
	go test -count=1 -timeout 25m -parallel 1 -run 'TestManual$$|TestHTMLOfCertificate|TestSamplePages|TestSweepOfTheGuide|TestRenewExamples' ./cmd/busbw -samples
	d=$$(mktemp -d); trap "rm -rf $$d" EXIT; ./bin/busbw run --config= --output $$d/run.jsonl >/dev/null && ./bin/busbw report --format html $$d/run.jsonl >$$d/page.html && \
	  shoot() { chromium --headless $$(test $$(id -u) != 0 || echo --no-sandbox) --disable-gpu --hide-scrollbars --user-data-dir=$$d/chromium --window-size=1200,1000 --timeout=3000 \
	  --screenshot=$(CURDIR)/docs/$$1 file://$$2 2>$$d/log || { cat $$d/log; exit 1; }; } && \
	  shoot report.png $$d/page.html && shoot acceptance.png $(CURDIR)/docs/samples/acceptance.html

.PHONY: map
map: ## renew the picture of the packages in docs/design.md
	go test -count=1 -run TestMapOfPackages ./cmd/busbw -update

help-all:
	@awk -F ':.*## ' -v parts=' test-release $(PARTS) ' '/^[a-z0-9-]+:.*## / { g = index(parts, " " $$1 " ") ? 2 : \
	  $$1 ~ /^(ci-.*|lint|test-all)$$/ ? 1 : $$1 ~ /^test-/ ? 3 : $$1 ~ /^(bench-.*|scale|kernels|plan-proof)$$/ ? 4 : 5; \
	  row = sprintf("  %-21s %s\n", $$1, $$2); text[g] = $$1 == "test-release" ? row text[g] : text[g] row } \
	  END { n = split("Test before a merge (bash .ci/run),Test before a release,Other tests,Measure,Generate and fetch", title, ","); \
	  for (g = 1; g <= n; g++) printf "\n%s:\n%s", title[g], text[g] }' dev.mk
