#!/bin/bash
#SBATCH --job-name=busbw-accept
#SBATCH --exclusive
#SBATCH --mem=0
#SBATCH --ntasks-per-node=1
#SBATCH --time=60
#SBATCH --no-requeue
# Runs the acceptance test on the nodes of a partition. Submit it from a directory that all nodes share:
#
#   sbatch --partition=new --nodes=64 busbw-accept.sbatch hgx-h100-ndr
#
# The arguments are a profile (see busbw profile list) and any further flags of busbw accept.
# Reports are written to acceptance/JOB, and the job's output ends with the nodes to exclude.
# DRAIN=1 also drains those that have a fault of their own, which requires permission to update nodes:
#
#   sbatch --export=ALL,DRAIN=1 …
profile=${1:?name a profile: busbw profile list}
out=acceptance/$SLURM_JOB_ID
mkdir -p acceptance
key=.busbw-$SLURM_JOB_ID.key # a secret for this job and its re-tests; not among the reports, which go to the vendor
(umask 077 && head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' >"$key")
# The key stays if a suggested command needs it. Every report has the field "retest", so that one does not count.
trap 'grep -sF "$key" "$out/report.json" | grep -qv "^ *\"retest\": " || rm -f "$key"' EXIT
nodes=$(scontrol show hostnames "$SLURM_JOB_NODELIST" | paste -sd,)
# A step does not inherit the GPUs that come with --exclusive, so it asks for them unless the job did.
gpus=${SLURM_GPUS_ON_NODE:+--gpus-per-node=$SLURM_GPUS_ON_NODE}
[ -z "${SLURM_GPUS:-}${SLURM_GPUS_PER_TASK:-}${SLURM_GPUS_PER_SOCKET:-}" ] || gpus=
# Without --propagate=NONE, the tasks would have the submitter's limit on locked memory.
srun --kill-on-bad-exit=0 --cpu-bind=none --propagate=NONE $gpus \
  busbw accept --config= --secret-file "$key" --profile "$profile" --expect "$nodes" --output "$out" "${@:2}"
status=$?
if [ $status = 1 ] || [ $status = 2 ]; then # the files may be incomplete, or those of an earlier job with this ID
  echo "the acceptance did not finish, so no node has passed, and none is drained" >&2
elif [ -s "$out/failing_nodes.txt" ]; then
  echo "exclude: --exclude=$(paste -sd, "$out/failing_nodes.txt")"
  faulty=$(sed -n 's/^failed //p' "$out/node_status.txt" | paste -sd,)
  if [ "${DRAIN:-}" = 1 ] && [ -n "$faulty" ]; then
    scontrol update "NodeName=$faulty" State=DRAIN "Reason=busbw accept, job $SLURM_JOB_ID"
    echo "before the re-test: scontrol update NodeName=$faulty State=RESUME"
  fi
fi
exit $status
