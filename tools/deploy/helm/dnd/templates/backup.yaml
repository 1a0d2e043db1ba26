{{- define "dnd.bindJobSpec" -}}
template:
  spec:
    {{- include "dnd.podSpec" . | nindent 4 }}
    restartPolicy: OnFailure
    containers:
      - name: bind
        {{- include "dnd.smallContainer" . | nindent 8 }}
        command: ["true"]
    volumes:
      - name: backups
        persistentVolumeClaim: { claimName: {{ include "dnd.fullname" . }}-backup }
{{- end }}
{{- if .Values.backup.enabled }}
{{- $name := include "dnd.fullname" . }}
{{- $claim := .Values.backup.existingClaim | default (printf "%s-backup" $name) }}
{{- if not .Values.backup.existingClaim }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $claim }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "dnd.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.backup.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: { storage: {{ .Values.backup.size }} }
---
{{- $spec := include "dnd.bindJobSpec" . }}
# With WaitForFirstConsumer, the claim would otherwise be pending until the first backup, and
# `helm --wait` would time out. The name changes with the pod, which is immutable.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-bind-{{ sha256sum $spec | trunc 8 }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "dnd.labels" . | nindent 4 }}
spec: {{- $spec | nindent 2 }}
{{- end }}
{{- range $task := list "backup" "restore" }}
{{- $isBackup := eq $task "backup" }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-{{ $task }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "dnd.labels" $ | nindent 4 }}
spec:
  {{- if $isBackup }}
  schedule: {{ quote $.Values.backup.schedule }}
  timeZone: Etc/UTC
  {{- else }}
  # This CronJob never runs. It is the template for `kubectl create job --from`.
  schedule: "@yearly"
  suspend: true
  # The Job that lists the backups always fails. With the default limit of one, it and a failed
  # restore would delete each other, together with the logs that the operator needs.
  failedJobsHistoryLimit: 10
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      {{- if $isBackup }}
      backoffLimit: 3
      activeDeadlineSeconds: {{ int $.Values.backup.activeDeadlineSeconds }}
      {{- else }}
      backoffLimit: 0
      {{- end }}
      template:
        metadata:
          labels:
            {{- include "dnd.releaseLabels" $ | nindent 12 }}
            app.kubernetes.io/component: {{ $task }}
        spec:
          {{- include "dnd.podSpec" $ | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: {{ $task }}
              {{- include "dnd.image" $ | nindent 14 }}
              command:
                - bash
                - -c
                - | {{- $.Files.Get (printf "scripts/%s.sh" $task) | trim | nindent 18 }}
              workingDir: /backups
              env:
                - { name: DND_URL, value: "{{ include "dnd.scheme" $ }}://{{ include "dnd.serviceHost" $ }}:6080" }
                {{- if ($.Values.tls).secretName }}
                - { name: DND_TLS_CA, value: /tls/ca.crt }
                {{- end }}
                - name: DND_TOKEN
                  valueFrom:
                    secretKeyRef:
                      name: {{ include "dnd.secretName" $ | quote }}
                      key: {{ ternary "read-token" "write-token" $isBackup }}
                {{- if $isBackup }}
                - name: BACKUP_DIRECTORY
                  value: {{ $.Release.Namespace }}.{{ $name }}
                - { name: BACKUP_KEEP, value: "{{ int $.Values.backup.keep }}" }
                {{- end }}
              resources: {{- toYaml $.Values.backup.resources | nindent 16 }}
              securityContext: {{- toYaml $.Values.securityContext | nindent 16 }}
              volumeMounts:
                - { name: backups, mountPath: /backups, readOnly: {{ not $isBackup }} }
                {{- if ($.Values.tls).secretName }}
                - { name: tls, mountPath: /tls, readOnly: true }
                {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: {{ quote $claim }} }
            {{- if ($.Values.tls).secretName }}
            {{- include "dnd.caVolume" $ | nindent 12 }}
            {{- end }}
{{- end }}
{{- end }}
