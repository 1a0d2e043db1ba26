# Exports all keys, and then deletes the oldest backups. A failed export deletes none.
set -euo pipefail

if [[ ! ${BACKUP_KEEP:-} =~ ^[1-9][0-9]*$ ]]; then
  echo "Cannot back up: set BACKUP_KEEP to the number of backups to keep, at least 1" >&2
  exit 2
fi

mkdir -p "$BACKUP_DIRECTORY"

# Runs that start together would replace the backups of several days with copies of one moment.
exec 9>> "$BACKUP_DIRECTORY/.lock"
if ! flock --nonblock 9; then
  echo "Cannot lock $BACKUP_DIRECTORY: another backup is probably running" >&2
  exit 1
fi

# The directory may also contain other exports, which this script must neither count nor delete.
pattern='????-??-??T??-??-??Z.ndjson'

# An export that was killed leaves its temporary file behind.
find -H "$BACKUP_DIRECTORY" -maxdepth 1 -name "$pattern.*.partial" -delete

name="$(date -u +%Y-%m-%dT%H-%M-%SZ).ndjson"
file="$BACKUP_DIRECTORY/$name"
dnd export ${BACKUP_CONSISTENCY:+"--consistency=$BACKUP_CONSISTENCY"} "$file"

# A cluster that has lost its data is empty until someone restores one of the earlier backups.
# The export of an empty cluster has only a header and a trailer.
if (($(head -n 3 "$file" | wc -l) < 3)); then
  rm "$file"
  echo "The cluster has no keys, so no backup was created or deleted"
  exit 0
fi
echo "Created $file"

# After a clock was set back, the new backup may not have the latest name.
find -H "$BACKUP_DIRECTORY" -maxdepth 1 -name "$pattern" ! -name "$name" -print0 |
  sort -z | head -z -n "-$((BACKUP_KEEP - 1))" | xargs -0 -r rm -v
