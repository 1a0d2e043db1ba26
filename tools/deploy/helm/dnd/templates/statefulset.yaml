{{- $assignsGroups := not (or .Values.zones.enabled (eq (toString .Values.replicationFactor) "all")) }}
{{- $podDomain := include "dnd.podDomain" . }}
{{- $probe := printf "port: http, scheme: %s" (include "dnd.scheme" . | upper) }}
{{- /* A node refuses to advertise more than 100 characters. */}}
{{- $advertisesName := le (len (printf "%s-999.%s" (include "dnd.fullname" .) $podDomain)) 100 }}
{{- range .Values.extraEnv }}
{{- $advertisesName = and $advertisesName (ne .name "DND_REDIS_CLUSTER_ADVERTISE") }}
{{- $assignsGroups = and $assignsGroups (not (has .name (list "DND_ZONE" "DND_GROUP"))) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "dnd.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "dnd.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "dnd.fullname" . }}-nodes
  replicas: {{ .Values.replicaCount }}
  # After a full outage, a node may need its peers to be ready. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  # Leaves the other nodes time to see a restarted node before the next one stops.
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "dnd.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "dnd.nodeLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "dnd.podSpec" . | nindent 6 }}
      {{- if (.Values.tls).secretName }}
      # Lets commands in a pod reach their own node under a name that its certificate has.
      hostAliases:
        - { ip: 127.0.0.1, hostnames: [{{ include "dnd.serviceHost" . | quote }}] }
      {{- end }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.hostSpread }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "dnd.nodeLabels" . | nindent 14 }}
        {{- if .Values.zones.enabled }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "dnd.nodeLabels" . | nindent 14 }}
        {{- end }}
      containers:
        - name: dnd
          {{- include "dnd.image" . | nindent 10 }}
          {{- if or $assignsGroups (.Values.tls).secretName }}
          command:
            - sh
            - -c
            - |
              {{- if $assignsGroups }}
              # With three replicas, pods 0 to 2 form group 1, and pods 3 to 5 group 2. With zones
              # there are no groups, because the scheduler may put consecutive pods into one zone.
              set -- --group "$((${DND_NAME##*-} / DND_REPLICAS + 1))"
              {{- end }}
              {{- .Files.Get "scripts/start.sh" | trim | nindent 14 }}
          {{- else }}
          args: [start]
          {{- end }}
          env:
            # A pod that has lost its volume keeps its name, and replaces the member of that name.
            - name: DND_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: DND_ADVERTISE
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: DND_MACHINE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            {{- if .Values.zones.enabled }}
            # Without the label, the value is empty and the node refuses to start.
            - name: DND_ZONE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
            {{- end }}
            - { name: DND_ADDRESS, value: "::" }
            - { name: DND_CLUSTER, value: {{ include "dnd.clusterName" . | quote }} }
            - { name: DND_SEEDS, value: "{{ include "dnd.fullname" . }}-nodes:5000" }
            - { name: DND_REPLICAS, value: {{ quote .Values.replicationFactor }} }
            - { name: DND_REPLACE_AFTER, value: {{ quote .Values.replaceAfter }} }
            - { name: DND_LOG_LEVEL, value: {{ .Values.logLevel }} }
            - { name: DND_DATA_DIR, value: /data }
            - { name: DND_KEY_FILE, value: /secrets/keys }
            - { name: DND_TOKEN_FILE, value: /secrets/tokens }
            {{- if (.Values.tls).secretName }}
            - { name: DND_TLS_CERT, value: /tls/tls.crt }
            - { name: DND_TLS_KEY, value: /tls/tls.key }
            {{- end }}
            {{- if .Values.redis.enabled }}
            - { name: DND_REDIS_PORT, value: "6379" }
            - { name: DND_REDIS_CLUSTER_PORT, value: "7379" }
            {{- if $advertisesName }}
            # Some clients replace their seeds with the slot map. If it had IP addresses, they would
            # lose the cluster once all pods had new ones.
            - name: DND_REDIS_CLUSTER_ADVERTISE
              value: $(DND_NAME).{{ $podDomain }}
            {{- end }}
            - { name: DND_REDIS_CONSISTENCY, value: {{ .Values.redis.consistency }} }
            {{- end }}
            # For commands such as `kubectl exec <pod> -- dnd status`.
            {{- if (.Values.tls).secretName }}
            - { name: DND_URL, value: "https://{{ include "dnd.serviceHost" . }}:6080" }
            - { name: NODE_EXTRA_CA_CERTS, value: "/tls/{{ (.Values.tls).caKey | default "ca.crt" }}" }
            {{- end }}
            - name: DND_TOKEN
              valueFrom:
                secretKeyRef:
                  name: {{ include "dnd.secretName" . | quote }}
                  key: admin-token
                  optional: true
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: rpc, containerPort: 5000, protocol: TCP }
            - { name: gossip, containerPort: 5000, protocol: UDP }
            - { name: http, containerPort: 6000, protocol: TCP }
            - { name: web, containerPort: 6080, protocol: TCP }
            {{- if .Values.redis.enabled }}
            - { name: redis, containerPort: 6379, protocol: TCP }
            - { name: redis-cluster, containerPort: 7379, protocol: TCP }
            {{- end }}
          # Allows half an hour, because a restart cannot speed up the recovery of a large store.
          startupProbe:
            httpGet: { path: /health, {{ $probe }} }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          livenessProbe:
            httpGet: { path: /health, {{ $probe }} }
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod is ready once it has its data, for as long as its storage works. A rolling update
          # waits for that.
          readinessProbe:
            {{- if and .Values.redis.enabled (eq .Values.redis.consistency "quorum") }}
            # A pod that is cut off from its peers would fail every Redis command. This cannot block
            # a cold start, because pods start in parallel, and find each other while unready.
            httpGet: { path: "/health/ready?quorum=true", {{ $probe }} }
            {{- else }}
            # The failure of other pods does not take this one out of the Service.
            httpGet: { path: /health/ready, {{ $probe }} }
            {{- end }}
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            # Keeps serving until the pod's removal from the Service has reached every proxy.
            preStop: { exec: { command: [sleep, "5"] } }
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if (.Values.tls).secretName }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
      volumes:
        - name: secrets
          secret:
            secretName: {{ include "dnd.secretName" . | quote }}
            defaultMode: 288 # 0440
        - { name: tmp, emptyDir: {} }
        {{- with (.Values.tls).secretName }}
        - name: tls
          secret: { secretName: {{ quote . }}, defaultMode: 288 }
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.persistence.size }} }
