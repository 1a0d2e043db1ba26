#!/bin/sh
# The image's health check. `dnd status --ready` would start Node.js every time, which takes more
# CPU than an idle node does. The request carries no secret, so the certificate is not verified.
address="localhost:${DND_SERVER_PORT:-6000}"
for scheme in http https; do
  curl --fail --silent --insecure --noproxy '*' --max-time 5 "$scheme://$address/health/ready" && exit
done
echo "The node at $address is not ready. If it has another port, set DND_SERVER_PORT"
exit 1
