#!/bin/sh
# Ships the journal of systemd to sekali, each entry once: ship-journal.sh STATE_FOLDER [FILTERS OF JOURNALCTL]
# It needs SEKALI_URL, and SEKALI_TOKEN if the nodes ask for one. SINCE, such as "today", limits the first start.
set -eu
url="$SEKALI_URL/v1/lines?topic=logs.journal&id=__CURSOR"
mkdir -p "$1"
cd "$1"
shift
touch cursor
for option; do
  case $option in
    --since* | -S* | --follow | -f | --lines* | -n* | --reverse | -r | --output | --output=* | -o*)
      echo "$option would skip entries; to choose the start, set SINCE" >&2
      exit 2
      ;;
  esac
done
# In the pipe below, a failure would not end the script. This option of env needs coreutils 8.31.
env --default-signal=PIPE journalctl --lines 1 "$@" > /dev/null

# Prints the status. The token goes through a pipe, because other users can see arguments.
post() {
  echo "${SEKALI_TOKEN:+authorization: Bearer $SEKALI_TOKEN}" |
    curl --silent --show-error --max-time 60 --header @- --data-binary @batch \
      --output response --write-out '%{http_code}' "$url" || true
}

while true; do
  known=$(cat cursor)
  # Unlike --cursor, --after-cursor can skip an entry if that of the cursor was deleted.
  if [ -n "$known" ]; then from="--cursor=$known"; else from="--since=${SINCE:-@0}"; fi
  # Without --all, a long message is null. A batch ends with the entry that exceeds 1 MB.
  # SIGPIPE must then end journalctl, but a service of systemd ignores that signal by default.
  env --default-signal=PIPE journalctl --output json --all "$from" "$@" |
    awk -v known="$known" '
      !/^[{]/ || (!entries++ && known != "" && index($0, "\"" known "\"")) { next }
      { print; bytes += length($0) }
      bytes > 1000000 { exit }' > batch
  : > response
  if [ ! -s batch ]; then
    sleep 2
  elif status=$(post) && [ "$status" = 200 ] && grep -q '^{' response; then
    # The response names an entry that is too large for an event.
    grep -vx '{}' response >&2 || true
    sed -n '$s/.*"__CURSOR" \?: \?"\([^"]*\)".*/\1/p' batch > cursor.new
    mv cursor.new cursor
  else
    echo "not stored yet: HTTP $status $(cat response)" >&2
    sleep 2
  fi
done
