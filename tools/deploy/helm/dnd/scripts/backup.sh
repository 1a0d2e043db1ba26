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

# Prints the number of entries in the trailer of an export, or 0 if it has no trailer.
count_entries() {
  if [[ $(tail -c 200 "$1") =~ \{\"dnd\":\"end\",\"entries\":([0-9]+) ]]; then
    echo "${BASH_REMATCH[1]}"
  else
    echo 0
  fi
}

name="$(date -u +%Y-%m-%dT%H-%M-%SZ).ndjson"
file="$BACKUP_DIRECTORY/$name"
dnd export ${BACKUP_CONSISTENCY:+"--consistency=$BACKUP_CONSISTENCY"} "$file"

# A cluster that has lost its data is empty until someone restores one of the earlier backups.
entries=$(count_entries "$file")
if ((entries == 0)); then
  rm "$file"
  echo "The cluster has no keys, so no backup was created or deleted"
  exit 0
fi
echo "Created $file"

# Of the backups that are due, keep the newest that is much larger than the new one. After an
# accidental FLUSHALL, the schedule would otherwise replace every backup that has the keys.
# Repeat the rule from each kept backup, or a later drop from 3 keys to 1 would delete the good one.
delete_due_backups() {
  local backup backup_entries kept_entries=$entries
  while IFS= read -r -d '' backup; do
    backup_entries=$(count_entries "$backup")
    if ((backup_entries > 2 * kept_entries)); then
      kept_entries=$backup_entries
      echo "Warning: keeping $backup, which has $backup_entries entries, because the new backup" \
        "has only $entries. If the keys were deleted on purpose, remove that file" >&2
    else
      rm -v "$backup"
    fi
  done
}

# Exclude the new backup by name. After a clock was set back, it may not sort as the newest.
find -H "$BACKUP_DIRECTORY" -maxdepth 1 -name "$pattern" ! -name "$name" -print0 |
  sort -z -r | tail -z -n "+$BACKUP_KEEP" | delete_due_backups
