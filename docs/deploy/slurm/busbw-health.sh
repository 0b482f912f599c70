#!/bin/bash
# Checks whether this node is healthy enough to run jobs. In slurm.conf:
#
#   HealthCheckProgram=/etc/slurm/busbw-health.sh
#   HealthCheckInterval=3600
#   HealthCheckNodeState=IDLE
#   Epilog=/etc/slurm/busbw-health.sh              # also after each job; use Prolog to check before it
#
# If a check fails, the node is drained with the failure as the reason. Warnings, and checks
# that could not run, do not drain it. Nor do the checks of locked memory: they depend on this
# script's limits and libraries, and jobs may have others.
PATH=${PATH:+$PATH:}/usr/local/bin:/usr/bin:/bin # Slurm sets no PATH for the prolog and epilog
node=${SLURMD_NODENAME:-$(hostname -s)}
output=$(timeout 50 busbw check --config= --watch 5s 2>&1) # Slurm kills a health check after 60 s
status=$?
if [ $status = 3 ] && grep '^fail ' <<<"$output" | grep -qvE '^fail +memlock(-register)?:'; then
  why=$(sed -n 's/^findings  *//p' <<<"$output")
  scontrol update "NodeName=$node" State=DRAIN "Reason=busbw: ${why:-a check failed}"
elif [ $status != 0 ]; then
  echo "busbw-health: $node could not be checked: exit status $status: $output" >&2
fi
exit 0 # slurmd does not register while its health check fails; the node is drained already
