#!/bin/sh
# The image's health check. `dnd status --ready` would start Node.js every time, which takes more
# CPU than an idle node does. The request carries no secret, so the certificate is not verified.
host="${DND_SERVER_ADDRESS:-${DND_ADDRESS:-::}}"
case "$host" in
  :: | 0.0.0.0) host=localhost ;;
  *:*) host="[$host]" ;;
esac
address="$host:${DND_SERVER_PORT:-6000}"

for url in ${1:-http://$address https://$address}; do
  curl --fail --silent --insecure --noproxy '*' --max-time 5 "${url%/}/health/ready" && exit
done
echo "The node at ${1:-$address} is not ready. For another address, check with: dnd-health <url>"
exit 1
