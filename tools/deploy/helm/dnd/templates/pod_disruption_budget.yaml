{{- if .Values.podDisruptionBudget.enabled }}
# Limits voluntary disruptions, such as `kubectl drain`. It counts ready pods, and not replicas, so
# run `dnd status --check` before maintenance.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "dnd.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "dnd.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  # Pods that are all unready, as without a quorum, would otherwise block a drain for good.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "dnd.nodeLabels" . | nindent 6 }}
{{- end }}
