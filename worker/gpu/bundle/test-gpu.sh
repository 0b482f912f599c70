#!/bin/bash
# Tries busbw on this machine's NVIDIA GPUs, prints a table, and leaves an archive of all outputs in the current directory.
# It needs only NVIDIA's driver, and uses NCCL and compute-sanitizer if they are installed. It changes no setting of a GPU.
# The GPUs should be idle. Exit status: 0 no trial failed, 1 there is no GPU or a trial did not run, 3 a trial failed.
set -u
bundle=$(dirname "$(realpath "$0")")
busbw=$bundle/busbw
budget=${BUDGET:-280} # seconds for all trials
largest=${LARGEST:-256M}

if ! command -v nvidia-smi >/dev/null; then
  echo "$0: nvidia-smi is not in PATH; it comes with NVIDIA's driver" >&2
  exit 1
fi
if ! free_mib=$(timeout 10 nvidia-smi --query-gpu=memory.free --format=csv,noheader,nounits 2>&1) || [ -z "$free_mib" ]; then
  echo "$0: nvidia-smi lists no GPU: $free_mib" >&2
  exit 1
fi
gpus=$(wc -l <<<"$free_mib")
least_free_mib=$(sort -n <<<"$free_mib" | head -n 1)

name=busbw-gpu-$(date -u +%Y%m%d-%H%M%S)
mkdir "$name" && cd "$name" || exit 1
failed=0 unfinished=0

row() { printf '%-16s %-8s %7s  %s\n' "$@" | sed 's/ *$//' | tee -a summary.txt; }
absent() { row "$1" n/a "" "$2"; }

# trial NAME SECONDS STATUS COMMAND... passes if the command ends in time, with that exit status.
trial() {
  local trial=$1 limit=$2 expected=$3 began=$SECONDS status
  shift 3
  if ((began + 1 >= budget)); then
    unfinished=1
    row "$trial" "not run" "" "the $budget s are over"
    return
  fi
  local is_cut=$((began + limit > budget))
  ((is_cut)) && limit=$((budget - began))
  # In the background, so that a signal's trap runs at once.
  timeout --kill-after 5 "$limit" "$@" </dev/null >"$trial.txt" 2>&1 &
  wait $!
  status=$?
  local seconds=$((SECONDS - began))
  if ((status == expected)); then
    if grep -q '^--- SKIP' "$trial.txt"; then
      absent "$trial" "see $trial.txt"
    else
      row "$trial" passed "$seconds" ""
    fi
  elif ((seconds >= limit && is_cut)); then
    unfinished=1
    row "$trial" "not run" "$seconds" "the $budget s are over"
  elif ((seconds >= limit)); then
    failed=1
    row "$trial" FAILED "$seconds" "it did not end within $limit s"
  else
    failed=1
    row "$trial" FAILED "$seconds" "exit status $status, expected $expected; see $trial.txt"
  fi
}

finish() {
  cd .. && tar -czf "$name.tar.gz" "$name" && rm -r "$name" || exit 1
  echo
  echo "The outputs are in $name.tar.gz. Like a selftest's archive, it has host names, addresses and UUIDs."
  ((failed)) && exit 3
  exit $unfinished
}
trap 'kill $! 2>/dev/null; wait; unfinished=1; finish' INT TERM

# driver_report prints what the driver says about the GPUs, without serial numbers and other users' processes.
driver_report() {
  set -o pipefail
  nvidia-smi -q | sed -E '/Serial Number|PDI/d; /^ +Processes/,/^$/d'
}

# interrupt sends SIGINT to a run that is measuring. It fails if the run goes on, or leaves a process behind.
interrupt() {
  set -m # gives the run a process group, and lets it receive SIGINT
  "$@" --sizes 1M --soak 10m --output interrupted.jsonl &
  local run=$!
  trap 'kill -KILL -$run' TERM
  until [ -s interrupted.jsonl ]; do
    kill -0 $run || return 1
    sleep 0.2
  done
  kill -INT $run
  wait $run
  echo "exit status $?"
  ! kill -KILL -$run 2>/dev/null
}
export -f driver_report interrupt

hardware_test=(-test.run '^TestHardware$' -test.v)
export BUSBW_TEST_ISOLATION=off BUSBW_GPU=1
two=("$busbw" run --local 1x2 --memory gpu --scope global)
eight=("$busbw" run --local 1x8 --memory gpu --scope global)
briefly=(-n 3 -w 1)

row TRIAL RESULT SECONDS NOTE
trial version 20 0 "$busbw" version
trial driver 20 0 bash -c driver_report
trial check 30 0 "$busbw" check
trial topo 20 0 "$busbw" topo
trial selftest 90 0 "$busbw" selftest -e "$largest"
trial collectives 60 0 "${eight[@]}" --algo ring,tree,auto --sizes "128,64K,$largest" --time 20ms
trial kernels 90 0 "$bundle/gpu.test" "${hardware_test[@]}"
trial nccl-kernels 60 0 "$bundle/nccl.test" "${hardware_test[@]}"

nccl=$(sed -n 's/^| NCCL \([0-9.]*[0-9]\).*/\1/p' nccl-kernels.txt 2>/dev/null)
as=("$busbw" run --as all_reduce_perf -b 8 -e "$largest" -f 8 -T 20)
if [ -z "$nccl" ]; then
  absent nccl-ranks "nccl-kernels found no NCCL, or did not run"
elif ((gpus > 1)); then
  trial nccl-ranks 60 0 "${as[@]}"
elif printf '2.31\n%s\n' "$nccl" | sort -CV; then
  # Both ranks' blocks must be resident at once.
  trial nccl-ranks 60 0 env NCCL_MULTI_RANK_GPU_ENABLE=1 NCCL_MAX_CTAS=4 "${as[@]}" --local 1x2 -g 2
else
  absent nccl-ranks "NCCL $nccl needs a GPU for each rank; 2.31 does not"
fi

trial staged 30 0 "$busbw" run --local 2x2 --memory gpu --scope global --algo ring,tree --sizes 8,1M "${briefly[@]}"
if ((least_free_mib >= 32 << 10)); then
  trial large-offsets 40 0 "${two[@]}" -d int8 --sizes 5G --no-rotate "${briefly[@]}"
else
  absent large-offsets "it needs 32 GiB of free GPU memory"
fi
trial no-cache 40 0 env CUDA_CACHE_DISABLE=1 "${eight[@]}" --sizes 8 "${briefly[@]}"
trial hidden-gpus 20 1 env CUDA_VISIBLE_DEVICES= "${two[@]}" --sizes 8 "${briefly[@]}"
trial interrupt 30 0 bash -c 'interrupt "$@"' - "${two[@]}"
trial accept 70 0 "$busbw" accept --soak "${SOAK:-20s}"
if command -v compute-sanitizer >/dev/null; then
  # It does not follow a Go program into its child processes, so it gets the tests, which need none.
  trial sanitizer 60 0 compute-sanitizer --error-exitcode 3 "$bundle/gpu.test" -test.run '^TestHardware$/^2_ranks' -test.v
else
  absent sanitizer "compute-sanitizer is not installed"
fi
finish
