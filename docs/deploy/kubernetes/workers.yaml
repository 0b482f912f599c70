# Runs a worker on every GPU node. It reserves no GPUs: it accesses the host's devices
# directly, and uses them only during a measurement.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: busbw-worker
spec:
  selector:
    matchLabels: {app: busbw-worker}
  updateStrategy:
    rollingUpdate: {maxUnavailable: 100%}
  template:
    metadata:
      labels: {app: busbw-worker}
    spec:
      hostNetwork: true # the fabric's interfaces are in the host's network namespace
      hostPID: true # otherwise the driver hides the processes of other pods, and a busy node looks idle
      dnsPolicy: ClusterFirstWithHostNet
      automountServiceAccountToken: false
      runtimeClassName: nvidia # the GPU Operator's; remove it if kubectl get runtimeclass does not list it
      nodeSelector:
        nvidia.com/gpu.present: "true" # set by the GPU Operator
      tolerations:
        - {key: nvidia.com/gpu, operator: Exists}
        - {key: busbw/accept, operator: Exists} # nodes that failed are measured again
        # Without these, a node that is down would not be counted, and the acceptance would pass without it.
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoSchedule}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoSchedule}
      # GB200 and GB300 need the IMEX channel of a ComputeDomain. Add it here, and resources: {claims: [{name: imex}]} to the container:
      # resourceClaims: [{name: imex, resourceClaimTemplateName: busbw-imex}]
      containers:
        - name: worker
          image: busbw
          command: [busbw, worker, --secret-file=/etc/busbw/key, "--join=busbw:$(PORT)", "--bind=:$(PORT)", --name=$(NODE)]
          env:
            - {name: PORT, value: "7946"} # for gossip; MetalLB's speaker uses the same. accept.yaml has it too.
            - name: NODE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - name: BUSBW_ADVERTISE # remove it if you set NCCL_SOCKET_IFNAME; accept.yaml has it too
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - {name: NVIDIA_VISIBLE_DEVICES, value: all} # for NVIDIA's container runtime
            - {name: NVIDIA_DRIVER_CAPABILITIES, value: "compute,utility"}
            - {name: BUSBW_TRUSTED_DIRS, value: "/usr/lib/busbw,/etc/busbw/nccl"} # jobs may name only files that are here
            - {name: CUDA_CACHE_PATH, value: /var/cache/busbw}
          securityContext:
            runAsUser: 0 # overrides the image's non-root user
            privileged: true # for /dev/infiniband, GPUs and unlimited locked memory
          volumeMounts:
            - {name: secret, mountPath: /etc/busbw, readOnly: true}
            - {name: shm, mountPath: /dev/shm}
            - {name: jit-cache, mountPath: /var/cache/busbw}
            - {name: busbw-infiniband, mountPath: /dev/infiniband}
            - {name: busbw-os-release, mountPath: /run/host/os-release, readOnly: true}
            - {name: reports, mountPath: /reports, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: busbw, defaultMode: 0400}
        - name: shm # NCCL's shared memory transport
          emptyDir: {medium: Memory, sizeLimit: 8Gi}
        - name: jit-cache # the kernels that the CUDA driver has compiled
          emptyDir: {}
        - name: busbw-infiniband # the container's own /dev lacks the devices that appear after its start
          hostPath: {path: /dev/infiniband, type: DirectoryOrCreate}
        - name: busbw-os-release # the report states the node's operating system, not the image's
          hostPath: {path: /etc/os-release, type: File}
        - name: reports # of acceptance jobs that ran on this node, for kubectl cp
          hostPath: {path: /var/lib/busbw/acceptance, type: DirectoryOrCreate}
---
# The DNS name through which workers and commands join the cluster. It resolves to all workers.
apiVersion: v1
kind: Service
metadata:
  name: busbw
spec:
  clusterIP: None
  publishNotReadyAddresses: true # lets the first workers find each other before they are ready
  selector: {app: busbw-worker}
  ports:
    - {name: gossip, port: 7946}
