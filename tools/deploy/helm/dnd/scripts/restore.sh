# Imports one backup. There is no default, because the latest one may already contain the damage.
set -euo pipefail

if [ ! -f "${BACKUP_FILE:-}" ]; then
  echo "Set BACKUP_FILE to one of these backups:"
  du -h -- */*.ndjson
  exit 2
fi

exec dnd import ${BACKUP_CONSISTENCY:+"--consistency=$BACKUP_CONSISTENCY"} "$BACKUP_FILE"
