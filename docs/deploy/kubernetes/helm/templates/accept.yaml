{{- define "busbw.acceptPod" }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 120
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      serviceAccountName: busbw-accept
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      nodeSelector: {{ include "busbw.nodeSelector" . }}
      {{- $cordon := dict "key" "node.kubernetes.io/unschedulable" "operator" "Exists" "effect" "NoSchedule" }}
      tolerations: {{ append (.Values.tolerations | default list) $cordon | toJson }}
      initContainers:
        - name: count
          image: {{ .Values.kubectlImage | quote }}
          command: [sh, /scripts/count.sh]
          env:
            - {name: WAIT, value: {{ include "busbw.wait" . | quote }}}
          volumeMounts:
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: out, mountPath: /out}
        - name: accept
          image: {{ .Values.image | quote }}
          command: [sh, /scripts/accept.sh]
          {{- with .Values.accept.args }}
          args: {{ toJson . }}
          {{- end }}
          env:
            - {name: PROFILE, value: {{ .Values.accept.profile | quote }}}
            - {name: PORT, value: {{ include "busbw.port" . | quote }}}
            - {name: WAIT, value: {{ include "busbw.wait" . | quote }}}
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: NEXT, value: {{ .Values.accept.next | default "" | quote }}}
            - {name: SOAK, value: {{ .Values.accept.soak | default "30m" | quote }}}
            {{- include "busbw.advertise" (dict "env" .Values.env "flags" .Values.accept.args) }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          securityContext:
            runAsUser: 0
          volumeMounts:
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: out, mountPath: /out}
            - {name: secret, mountPath: /etc/busbw, readOnly: true}
            - {name: reports, mountPath: /reports}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      containers:
        - name: label
          image: {{ .Values.kubectlImage | quote }}
          command: [sh, /scripts/label.sh]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NODE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: TAINT, value: {{ hasKey .Values.accept "taint" | ternary .Values.accept.taint true | quote }}}
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            {{- with .Values.accept.reportsClaim }}
            - {name: CLAIM, value: {{ quote . }}}
            {{- end }}
          volumeMounts:
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: out, mountPath: /out}
      volumes:
        - name: scripts
          configMap: {name: busbw-accept}
        - name: out
          emptyDir: {}
        - name: secret
          secret: {secretName: {{ .Values.secret | default "busbw" | quote }}, defaultMode: 0400}
        - {{ include "busbw.reports" . }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
{{- if .Values.accept.enabled }}
{{- $pod := include "busbw.acceptPod" . }}
{{- $scripts := (.Files.Glob "scripts/*").AsConfig }}
{{- $workers := include (print .Template.BasePath "/workers.yaml") . }}
# Equivalent to ../../accept.yaml, whose comments explain the settings.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so an upgrade that changes it or the workers replaces it by one with another name.
  name: busbw-accept-{{ print $pod $scripts $workers | sha256sum | trunc 8 }}
  labels: {app: busbw-accept}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app: busbw-accept}
    spec:
      {{- $pod }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: busbw-accept
data:
  {{- $scripts | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: busbw-accept
---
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
    namespace: {{ .Release.Namespace }}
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
    namespace: {{ .Release.Namespace }}
{{- end }}
