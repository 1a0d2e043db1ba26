# Exports all keys, and then deletes the oldest backups. A failed export deletes none.
set -euo pipefail
mkdir -p "$BACKUP_DIRECTORY"

# An export that was killed leaves its temporary file behind.
find "$BACKUP_DIRECTORY" -name '*.partial' -mmin +60 -delete

file="$BACKUP_DIRECTORY/$(date -u +%Y-%m-%dT%H-%M-%SZ).ndjson"
dnd export ${BACKUP_CONSISTENCY:+"--consistency=$BACKUP_CONSISTENCY"} "$file"
echo "Created $file"

ls "$BACKUP_DIRECTORY"/*.ndjson | head -n "-$BACKUP_KEEP" | xargs -r rm -v
