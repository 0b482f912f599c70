{{/* helm upgrade --reuse-values ignores values.yaml, so the values that chart 1.0.0 lacked have their defaults here too. */}}

{{- define "busbw.port" }}{{ .Values.port | default 7946 | int }}{{ end }}

{{- define "busbw.wait" }}{{ .Values.accept.wait | default "5m" }}{{ end }}

{{- define "busbw.trustedDirs" }}
{{- if hasKey .Values "trustedDirs" }}{{ join "," .Values.trustedDirs | default "none" }}
{{- else }}/usr/lib/busbw,/etc/busbw/nccl
{{- end }}
{{- end }}

{{- define "busbw.runtimeClassName" }}
{{- if and (hasKey .Values "runtimeClassName") (ne .Values.runtimeClassName "auto") }}{{ .Values.runtimeClassName }}
{{- else if lookup "node.k8s.io/v1" "RuntimeClass" "" "nvidia" }}nvidia
{{- end }}
{{- end }}

{{- define "busbw.reports" }}
{{- with .Values.accept.reportsClaim -}}
{name: reports, persistentVolumeClaim: {claimName: {{ quote . }}}}
{{- else -}}
{name: reports, hostPath: {path: {{ .Values.accept.reportsPath | default "/var/lib/busbw/acceptance" | quote }}, type: DirectoryOrCreate}}
{{- end }}
{{- end }}
