# image is any image with busbw, such as one from the Dockerfile. kubectlImage is any image with kubectl, sh, sed and grep,
# such as alpine/kubectl.
image: busbw:latest
kubectlImage: kubectl:latest
imagePullSecrets: [] # [{name: registry}]

# The cluster's secret: either its text (--set-file key=key), or the name of an existing Secret with an entry "key".
key: ""
secret: ""

# The nodes that run a worker. The job runs on one of them. Both always tolerate a cordon.
nodeSelector:
  nvidia.com/gpu.present: "true" # set by the GPU Operator
  # nvidia.com/gpu.deploy.client: "true" # GPU Operator 26.7 or later then replaces a node's worker when it restarts the driver
tolerations:
  - {key: nvidia.com/gpu, operator: Exists}
  - {key: busbw/accept, operator: Exists} # keep it, so that nodes that failed can be measured again
resources: {} # per worker

# The claims of the workers' pods, which resources.claims names. On GB200 and GB300, the IMEX channel of a ComputeDomain:
resourceClaims: [] # [{name: imex, resourceClaimTemplateName: busbw-imex}]

# The annotations of the workers' pods. With the GPU Operator's NRI plugin, two steps give the workers the GPUs. Add the namespace
# busbw to the container toolkit's variable NRI_MANAGEMENT_CDI_DEVICE_NAMESPACES, and set this annotation:
# {nvidia.cdi.k8s.io/container.worker: management.nvidia.com/gpu=all}
podAnnotations: {}

# Without the host's process IDs, the driver hides the processes of other pods, and a busy node looks idle.
hostPID: true

# The workers' runtime class. auto is nvidia if the cluster has that class, as under the GPU Operator, and otherwise none.
# helm template cannot see the cluster, so there auto is none. "" is always none.
runtimeClassName: auto

# The gossip port on each node, TCP and UDP. MetalLB's speaker also uses 7946.
port: 7946

# Added to the workers and to busbw accept, in the form of a pod's fields: for NCCL, its variables, or a profile.
# Workers use the node's Kubernetes address, unless a variable such as NCCL_SOCKET_IFNAME chooses another.
env: [] # [{name: LD_LIBRARY_PATH, value: /opt/nccl/lib}]
volumes: [] # [{name: nccl, hostPath: {path: /opt/nccl/lib}}]
volumeMounts: [] # [{name: nccl, mountPath: /opt/nccl/lib, readOnly: true}]

# The directories in which a job may name files, libraries and plugins (busbw worker --trusted-dirs).
trustedDirs: [/usr/lib/busbw, /etc/busbw/nccl]

# The resource name of an RDMA device plugin, e.g. rdma/hca_shared_devices_a. If set, workers run unprivileged:
# they get /dev/infiniband from the plugin, and may lock memory. They ask for one device, unless resources has another number.
# One is right for the shared RDMA plugin. Plugins for SR-IOV, host devices and EFA count each NIC as a device, so request all NICs, as in
# resources: {limits: {vpc.amazonaws.com/efa: 32}}. No other pod gets those NICs until you uninstall the chart.
rdmaResource: ""

# The job that runs the acceptance test and labels the nodes.
accept:
  enabled: true
  profile: hgx-h100-ndr # a name from busbw profile list, auto, or a file in volumes
  # Additional flags of busbw accept, for every run. They override next, which replaces only their --only and --expect.
  # --switch-counters does not work here: the job's pod has neither infiniband-diags nor the InfiniBand devices.
  args: [] # [--network=4x400]
  next: "" # the flags of a re-test or of the final acceptance. The commands that the job prints set it.
  soak: 30m # the soak of the final acceptance
  taint: true # false: nodes that failed are only labeled
  wait: 5m # for the workers' pods to run, for the workers to join, and for another command to release them
  reportsPath: /var/lib/busbw/acceptance # on the job's node
  reportsClaim: "" # the name of a PersistentVolumeClaim to use instead
