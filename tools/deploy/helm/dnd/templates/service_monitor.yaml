{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "dnd.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "dnd.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The alerting rules expect the job name `dnd`.
  jobLabel: app.kubernetes.io/name
  # Matches only the headless Service, so that each node is scraped once.
  selector:
    matchLabels: {{- include "dnd.nodeLabels" . | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ quote .Values.serviceMonitor.interval }}
      authorization:
        credentials: { name: {{ include "dnd.secretName" . | quote }}, key: read-token }
      {{- with (.Values.tls).secretName }}
      scheme: https
      tlsConfig:
        # Prometheus connects to the address of each pod.
        serverName: {{ include "dnd.serviceHost" $ | quote }}
        ca:
          secret: { name: {{ quote . }}, key: {{ quote (($.Values.tls).caKey | default "ca.crt") }} }
      {{- end }}
{{- end }}
