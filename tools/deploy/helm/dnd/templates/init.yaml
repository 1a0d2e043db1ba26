{{- define "dnd.initJobSpec" -}}
{{- $name := include "dnd.fullname" . -}}
# The pods may wait for machines or volumes for days.
backoffLimit: 1000
template:
  metadata:
    labels:
      {{- include "dnd.releaseLabels" . | nindent 6 }}
      app.kubernetes.io/component: init
  spec:
    {{- include "dnd.podSpec" . | nindent 4 }}
    restartPolicy: OnFailure
    containers:
      - name: init
        {{- include "dnd.smallContainer" . | nindent 8 }}
        # The seed lists only the pods that have an address. Without --expect, an empty pod could
        # found a second cluster while the members are down.
        args: [init, --expect, "{{ int .Values.replicaCount }}", --timeout, 5m]
        env:
          # Always the same pod, through the Service that also has the pods that are not ready.
          - { name: DND_URL, value: "{{ include "dnd.scheme" . }}://{{ $name }}-0.{{ include "dnd.podDomain" . }}:6080" }
          - name: DND_TOKEN
            valueFrom:
              secretKeyRef:
                name: {{ include "dnd.secretName" . | quote }}
                key: admin-token
    {{- if (.Values.tls).secretName }}
          - { name: DND_TLS_CA, value: /tls/ca.crt }
        volumeMounts:
          - { name: tls, mountPath: /tls, readOnly: true }
    volumes: {{- include "dnd.caVolume" . | nindent 6 }}
    {{- end }}
{{- end }}
{{- $spec := include "dnd.initJobSpec" . -}}
# Founds the cluster, and changes nothing if there is one. This is not a post-install hook, because
# `helm --wait` runs hooks only once the pods are ready, which they are not until this has run.
apiVersion: batch/v1
kind: Job
metadata:
  # The pod of a Job is immutable, so an upgrade that changes it has to replace the Job.
  name: {{ include "dnd.fullname" . }}-init-{{ sha256sum $spec | trunc 8 }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "dnd.labels" . | nindent 4 }}
    app.kubernetes.io/component: init
spec: {{- $spec | nindent 2 }}
