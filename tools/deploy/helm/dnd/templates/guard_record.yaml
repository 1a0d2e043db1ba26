# Tells the guard what is installed now, without access to the API server.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "dnd.fullname" . }}-size
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "dnd.labels" . | nindent 4 }}
data:
  replicaCount: "{{ int .Values.replicaCount }}"
  podChecksum: {{ include "dnd.podChecksum" . | quote }}
