# Starts the node of a pod. It replaces this shell, so that it receives the pod's signals.
set -eu

# The kubelet updates the files of a renewed Secret together, but cannot signal the node. Kubernetes
# would shorten two dollar signs in a row to one, so the process id has braces.
if [ -n "${DND_TLS_CERT:-}" ]; then
  loaded=$(cksum < "$DND_TLS_CERT")
  while sleep 10; do
    current=$(cksum < "$DND_TLS_CERT") || continue
    if [ "$current" != "$loaded" ]; then
      loaded=$current
      kill -HUP "${$}"
    fi
  done &
fi

exec dnd start "$@"
