# The address for applications, which leads only to nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "dnd.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "dnd.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "dnd.nodeLabels" . | nindent 4 }}
  ports:
    - { name: http, port: 6000, targetPort: http }
    - { name: web, port: 6080, targetPort: web }
    {{- if .Values.redis.enabled }}
    - { name: redis, port: 6379, targetPort: redis }
    - { name: redis-cluster, port: 7379, targetPort: redis-cluster }
    {{- end }}
---
# The seed address of the nodes, and the targets for Prometheus.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "dnd.fullname" . }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "dnd.labels" . | nindent 4 }}
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  # A node becomes ready by syncing with its peers, so it must be discoverable before it is ready.
  publishNotReadyAddresses: true
  selector: {{- include "dnd.nodeLabels" . | nindent 4 }}
  ports:
    - { name: rpc, port: 5000, protocol: TCP }
    - { name: gossip, port: 5000, protocol: UDP }
    - { name: http, port: 6000, protocol: TCP }
