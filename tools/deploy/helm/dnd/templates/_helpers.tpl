{{/* Shortens a name to a maximum length. A hash keeps different names distinct. */}}
{{- define "dnd.shorten" -}}
{{- if le (len .name) .length -}}
{{ .name }}
{{- else -}}
{{ trunc (sub .length 9 | int) .name }}-{{ sha256sum .name | trunc 8 }}
{{- end -}}
{{- end }}

{{/* The name of a CronJob is limited to 52 characters, including the suffix "-restore". */}}
{{- define "dnd.fullname" -}}
{{- $name := ternary .Release.Name (printf "%s-dnd" .Release.Name) (contains "dnd" .Release.Name) -}}
{{ include "dnd.shorten" (dict "name" $name "length" 44) }}
{{- end }}

{{/* Pod addresses are reused, so releases that share a key must differ in their cluster name. */}}
{{- define "dnd.clusterName" -}}
{{- $name := printf "%s.%s" .Release.Namespace (include "dnd.fullname" .) -}}
{{ .Values.clusterName | default (include "dnd.shorten" (dict "name" $name "length" 64)) }}
{{- end }}

{{- define "dnd.secretName" -}}
{{ .Values.existingSecret | default (include "dnd.fullname" .) }}
{{- end }}

{{/* `tls` is absent after `helm upgrade --reuse-values` from a chart that did not have it. */}}
{{- define "dnd.scheme" -}}
{{ if (.Values.tls).secretName }}https{{ else }}http{{ end }}
{{- end }}

{{/* The name of the Service for applications, as a certificate has it. */}}
{{- define "dnd.serviceHost" -}}
{{ include "dnd.fullname" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The domain under which each pod has its name. */}}
{{- define "dnd.podDomain" -}}
{{ include "dnd.fullname" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{/* A volume with the certificate authority, and without the private key. It is for Jobs. */}}
{{- define "dnd.caVolume" -}}
- name: tls
  secret:
    secretName: {{ quote (.Values.tls).secretName }}
    items: [{ key: {{ quote ((.Values.tls).caKey | default "ca.crt") }}, path: ca.crt }]
{{- end }}

{{- define "dnd.image" -}}
image: {{ printf "%s:%v" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- define "dnd.releaseLabels" -}}
app.kubernetes.io/name: dnd
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "dnd.labels" -}}
{{ include "dnd.releaseLabels" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* Selects the pods of the nodes, and not those of Jobs. */}}
{{- define "dnd.nodeLabels" -}}
{{ include "dnd.releaseLabels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The fields that all pods have in common. */}}
{{- define "dnd.podSpec" -}}
# A Service named dnd would otherwise set DND_PORT, which the node reads as its option --port.
enableServiceLinks: false
automountServiceAccountToken: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ $field }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields of a container that runs one short command. */}}
{{- define "dnd.smallContainer" -}}
{{ include "dnd.image" . }}
resources:
  requests: { cpu: 100m, memory: 128Mi }
  limits: { memory: 256Mi }
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{/* Changes whenever the pod template does, which makes the StatefulSet restart its pods. */}}
{{- define "dnd.podChecksum" -}}
{{- $statefulSet := include (print .Template.BasePath "/statefulset.yaml") . | fromYaml }}
{{- $statefulSet.spec.template | toJson | sha256sum }}
{{- end }}
