# Runs the acceptance test, then labels each node busbw/accept=passed or failed. Failed nodes also get a taint of the
# same name, which keeps new pods off them. The steps are the scripts in helm/scripts.
apiVersion: batch/v1
kind: Job
metadata:
  name: busbw-accept
  labels: {app: busbw-accept}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app: busbw-accept}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 120 # a deleted Job stops the load at once, but a large report takes time
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      serviceAccountName: busbw-accept
      # As for the workers: such a node reaches the others, and its worker can read the reports.
      nodeSelector:
        nvidia.com/gpu.present: "true"
      tolerations:
        - {key: nvidia.com/gpu, operator: Exists}
        - {key: busbw/accept, operator: Exists}
        - {key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule} # new nodes are often cordoned
      initContainers:
        - name: count
          image: kubectl
          command: [sh, /scripts/count.sh]
          env:
            - {name: WAIT, value: 5m} # for the workers' pods to run
          volumeMounts:
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: out, mountPath: /out}
        - name: accept
          image: busbw
          command: [sh, /scripts/accept.sh]
          env:
            - {name: PROFILE, value: hgx-h100-ndr}
            - {name: PORT, value: "7946"} # as in workers.yaml
            - {name: WAIT, value: 5m} # for the workers to join
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: NEXT, value: ""} # the flags of a re-test or of the final acceptance; the printed commands set it
            - {name: SOAK, value: 30m} # of the final acceptance
            - name: BUSBW_ADVERTISE # as in workers.yaml
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
          securityContext:
            runAsUser: 0 # to read the secret
          volumeMounts:
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: out, mountPath: /out}
            - {name: secret, mountPath: /etc/busbw, readOnly: true}
            - {name: reports, mountPath: /reports}
      containers:
        - name: label
          image: kubectl
          command: [sh, /scripts/label.sh]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NODE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: TAINT, value: "true"} # "false": nodes that failed are only labeled
          volumeMounts:
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: out, mountPath: /out}
      volumes:
        - name: scripts
          configMap: {name: busbw-accept}
        - name: out # what one step passes to the next
          emptyDir: {}
        - name: secret
          secret: {secretName: busbw, defaultMode: 0400}
        - name: reports # outlives the pod; a persistentVolumeClaim also outlives the node
          hostPath: {path: /var/lib/busbw/acceptance, type: DirectoryOrCreate}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: busbw-accept
---
# RBAC cannot limit patch to labels and taints: the token can change any node's metadata and spec.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: busbw-accept
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: busbw-accept
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: busbw-accept
subjects:
  - kind: ServiceAccount
    name: busbw-accept
    namespace: busbw
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: busbw-accept
rules:
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [busbw-worker]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: busbw-accept
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: busbw-accept
subjects:
  - kind: ServiceAccount
    name: busbw-accept
    namespace: busbw
