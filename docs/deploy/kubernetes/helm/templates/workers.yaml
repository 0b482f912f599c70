# Equivalent to ../../workers.yaml, whose comments explain the settings.
{{- $reportsOnHost := and .Values.accept.enabled (not .Values.accept.reportsClaim) }}
{{- $mountsRDMA := not (or .Values.rdmaResource (include "busbw.isMounted" (dict "path" "/dev/infiniband" "mounts" .Values.volumeMounts))) }}
{{- $mountsOS := not (include "busbw.isMounted" (dict "path" "/run/host/os-release" "mounts" .Values.volumeMounts)) }}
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
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      hostNetwork: true
      {{- if hasKey .Values "hostPID" | ternary .Values.hostPID true }}
      hostPID: true
      {{- end }}
      dnsPolicy: ClusterFirstWithHostNet
      automountServiceAccountToken: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- with include "busbw.runtimeClassName" . }}
      runtimeClassName: {{ quote . }}
      {{- end }}
      nodeSelector: {{ include "busbw.nodeSelector" . }}
      {{- $notReady := dict "key" "node.kubernetes.io/not-ready" "operator" "Exists" "effect" "NoSchedule" }}
      {{- $unreachable := dict "key" "node.kubernetes.io/unreachable" "operator" "Exists" "effect" "NoSchedule" }}
      tolerations: {{ concat (.Values.tolerations | default list) (list $notReady $unreachable) | toJson }}
      {{- with .Values.resourceClaims }}
      resourceClaims: {{ toJson . }}
      {{- end }}
      containers:
        - name: worker
          image: {{ .Values.image | quote }}
          command: [busbw, worker, --secret-file=/etc/busbw/key, "--join=busbw:$(PORT)", "--bind=:$(PORT)", --name=$(NODE)]
          env:
            - {name: PORT, value: {{ include "busbw.port" . | quote }}}
            - name: NODE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            {{- include "busbw.advertise" (dict "env" .Values.env "flags" list) }}
            {{- $own := list (dict "name" "NVIDIA_VISIBLE_DEVICES" "value" "all") }}
            {{- $own = append $own (dict "name" "NVIDIA_DRIVER_CAPABILITIES" "value" "compute,utility") }}
            {{- $own = append $own (dict "name" "BUSBW_TRUSTED_DIRS" "value" (include "busbw.trustedDirs" .)) }}
            {{- $own = append $own (dict "name" "CUDA_CACHE_PATH" "value" "/var/cache/busbw") }}
            {{- $given := dict }}
            {{- range .Values.env }}{{ $_ := set $given .name true }}{{ end }}
            {{- range $own }}
            {{- if not (hasKey $given .name) }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          {{- $resources := deepCopy .Values.resources }}
          {{- with .Values.rdmaResource }}
          {{- $count := get ($resources.limits | default dict) . | default (get ($resources.requests | default dict) .) | default 1 }}
          {{- $resources = mergeOverwrite $resources (dict "limits" (dict . $count)) }}
          {{- end }}
          {{- with $resources }}
          resources: {{ toJson . }}
          {{- end }}
          securityContext:
            runAsUser: 0
            {{- if .Values.rdmaResource }}
            capabilities: {add: [IPC_LOCK, SYSLOG]}
            {{- else }}
            privileged: true
            {{- end }}
          volumeMounts:
            - {name: secret, mountPath: /etc/busbw, readOnly: true}
            - {name: shm, mountPath: /dev/shm}
            - {name: jit-cache, mountPath: /var/cache/busbw}
            {{- if $mountsRDMA }}
            - {name: busbw-infiniband, mountPath: /dev/infiniband}
            {{- end }}
            {{- if $mountsOS }}
            - {name: busbw-os-release, mountPath: /run/host/os-release, readOnly: true}
            {{- end }}
            {{- if $reportsOnHost }}
            - {name: reports, mountPath: /reports, readOnly: true}
            {{- end }}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: secret
          secret: {secretName: {{ .Values.secret | default "busbw" | quote }}, defaultMode: 0400}
        - name: shm
          emptyDir: {medium: Memory, sizeLimit: 8Gi}
        - name: jit-cache
          emptyDir: {}
        {{- if $mountsRDMA }}
        - name: busbw-infiniband
          hostPath: {path: /dev/infiniband, type: DirectoryOrCreate}
        {{- end }}
        {{- if $mountsOS }}
        - name: busbw-os-release
          hostPath: {path: /etc/os-release, type: File}
        {{- end }}
        {{- if $reportsOnHost }}
        - {{ include "busbw.reports" . }}
        {{- end }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: busbw
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: busbw-worker}
  ports:
    - {name: gossip, port: {{ include "busbw.port" . }}}
