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

{{/* --reuse-values passes on a null that has removed a default, and Kubernetes would take it for an empty label. */}}
{{- define "busbw.nodeSelector" }}
{{- $labels := dict }}
{{- range $key, $value := .Values.nodeSelector }}{{ if kindIs "string" $value }}{{ $_ := set $labels $key $value }}{{ end }}{{ end }}
{{- toJson $labels }}
{{- end }}

{{- define "busbw.reports" }}
{{- with .Values.accept.reportsClaim -}}
{name: reports, persistentVolumeClaim: {claimName: {{ quote . }}}}
{{- else -}}
{name: reports, hostPath: {path: {{ .Values.accept.reportsPath | default "/var/lib/busbw/acceptance" | quote }}, type: DirectoryOrCreate}}
{{- end }}
{{- end }}

{{/* The address of a worker or of the job, unless the user chooses one. busbw would take that of the default route if the cluster's DNS
does not answer yet. "flags" are the container's further arguments. */}}
{{- define "busbw.advertise" }}
{{- $chosen := regexMatch "(^| )--(advertise|iface|bind|config)([ =]|$)" (join " " .flags) }}
{{- range .env }}
{{- if has .name (list "BUSBW_ADVERTISE" "BUSBW_IFACE" "BUSBW_CONFIG" "NCCL_SOCKET_IFNAME" "NCCL_SOCKET_FAMILY") }}{{ $chosen = true }}{{ end }}
{{- end }}
{{- if not $chosen }}
            - name: BUSBW_ADVERTISE
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
{{- end }}
{{- end }}

{{/* Prints "yes" if one of the user's mounts is at the path, above it or below it. */}}
{{- define "busbw.isMounted" }}
{{- $path := print .path "/" }}
{{- range .mounts }}
{{- $mount := print (clean .mountPath) "/" }}
{{- if or (hasPrefix $mount $path) (hasPrefix $path $mount) }}yes{{ end }}
{{- end }}
{{- end }}
