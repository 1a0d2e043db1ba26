{{- $name := include "dnd.fullname" . -}}
# Refuses to remove the pod of a member, or to restart one that a quorum needs. A check in a template
# would miss rollbacks, for which Helm renders nothing. It runs the hooks of the revision to which it
# returns.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-guard
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "dnd.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # Helm does not delete a hook that has failed, even with its release.
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        {{- include "dnd.releaseLabels" . | nindent 8 }}
        app.kubernetes.io/component: guard
    spec:
      {{- include "dnd.podSpec" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: guard
          {{- include "dnd.smallContainer" . | nindent 10 }}
          command:
            - node
            - --input-type=module
            - --eval
            - | {{- .Files.Get "scripts/guard.mjs" | trim | nindent 14 }}
          env:
            - { name: NODES_URL, value: "{{ include "dnd.scheme" . }}://{{ $name }}-nodes:6080" }
            - { name: RELEASE, value: {{ quote .Release.Name }} }
            - { name: STATEFUL_SET, value: {{ $name }} }
            - { name: DND_CLUSTER, value: {{ include "dnd.clusterName" . | quote }} }
            - { name: TARGET_POD_COUNT, value: "{{ int .Values.replicaCount }}" }
            - name: CURRENT_POD_COUNT
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-size, key: replicaCount, optional: true }
            - { name: TARGET_POD_CHECKSUM, value: {{ include "dnd.podChecksum" . | quote }} }
            - name: CURRENT_POD_CHECKSUM
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-size, key: podChecksum, optional: true }
            - name: DND_TOKEN
              valueFrom:
                secretKeyRef:
                  name: {{ include "dnd.secretName" . | quote }}
                  key: read-token
                  optional: true
      {{- if (.Values.tls).secretName }}
            - { name: TLS_SERVER_NAME, value: {{ include "dnd.serviceHost" . | quote }} }
            - { name: NODE_EXTRA_CA_CERTS, value: /tls/ca.crt }
          volumeMounts:
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        {{- include "dnd.caVolume" . | nindent 8 }}
            # A missing Secret must not block the upgrade that repairs the cluster.
            optional: true
      {{- end }}
