#!/bin/bash
# Checks whether this node is healthy enough to run jobs. In slurm.conf:
#
#   HealthCheckProgram=/etc/slurm/busbw-health.sh
#   HealthCheckInterval=3600
#   HealthCheckNodeState=IDLE
#   Epilog=/etc/slurm/busbw-health.sh              # also after each job; use Prolog to check before it
#
# If a check fails, the node is drained with the failure as the reason. Warnings, and checks
# that could not run, do not drain it. Nor do the failures in $ignore, which healthy nodes have too.
PATH=${PATH:+$PATH:}/usr/local/bin:/usr/bin:/bin # Slurm sets no PATH for the prolog and epilog
node=${SLURMD_NODENAME:-$(hostname -s)}
output=$(timeout 50 busbw check --config= --watch 5s 2>&1) # Slurm kills a health check after 60 s
status=$?
ignore='memlock(-register)?:'                   # this script's limits and libraries; jobs may have others
ignore+='|rdma-port-state: [^:]*: INIT'         # the subnet manager has not started
ignore+='|kernel-(module|hung):'                # a cable was replaced, or a CPU was stuck, since boot
ignore+='|gpu-driver: .*libraries have'         # a job's container had other libraries
if grep -qE '^warn +gpu-processes:' <<<"$output"; then
  ignore+='|gpudirect:|rdma-counters:'          # a running job holds the GPU's memory, or has lost a peer
fi
why=$(grep '^fail ' <<<"$output" | grep -vE "^fail +($ignore)" | sed -n '1s/^[^:]*: //p')
if [ $status = 3 ] && [ -n "$why" ]; then
  scontrol update "NodeName=$node" State=DRAIN "Reason=busbw: $why"
elif [ $status = 3 ]; then
  echo "busbw-health: $node is not drained, since these failures may not be its own: $output" >&2
elif [ $status != 0 ]; then
  echo "busbw-health: $node could not be checked: exit status $status: $output" >&2
fi
exit 0 # slurmd does not register while its health check fails; the node is drained already
