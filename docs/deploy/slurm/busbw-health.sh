#!/bin/bash
# Checks whether this node is healthy enough to run jobs. In slurm.conf:
#
#   HealthCheckProgram=/etc/slurm/busbw-health.sh
#   HealthCheckInterval=3600
#   HealthCheckNodeState=IDLE
#   Epilog=/etc/slurm/busbw-health.sh              # also after each job; use Prolog to check before it
#
# The node is drained if its status is "failed", which means a fault of its own. Warnings, checks that
# could not run, and failures that the set-up or the fabric may explain do not drain it. Neither does
# CUDA if it does not start in this environment, or if a job holds the GPUs.
PATH=${PATH:+$PATH:}/usr/local/bin:/usr/bin:/bin # Slurm sets no PATH for the prolog and epilog
node=${SLURMD_NODENAME:-$(hostname -s)}
output=$(timeout 50 busbw check --config= --watch 5s --format status) # Slurm kills a health check after 60 s
code=$?
read -r status _ why <<<"$output"
if [ $code = 3 ] && [ "$status" = failed ]; then
  scontrol update "NodeName=$node" State=DRAIN "Reason=busbw: $why"
elif [ $code = 3 ]; then
  echo "busbw-health: $node is not drained, since this failure may not be its own: $why" >&2
elif [ "$status" = unverified ]; then
  echo "busbw-health: $node is not drained, but could not be verified: $why" >&2
elif [ $code != 0 ]; then
  echo "busbw-health: $node could not be checked: exit status $code" >&2
fi
exit 0 # slurmd does not register while its health check fails; the node is drained already
