#!/bin/sh
# Ships the journal of systemd to sekali, each entry once: ship-journal.sh STATE_FOLDER [OPTIONS OF JOURNALCTL]
# It needs SEKALI_URL, and SEKALI_TOKEN if the nodes ask for one.
set -eu
url="$SEKALI_URL/v1/lines?topic=logs.journal&id=__CURSOR"
mkdir -p "$1" && cd "$1" && shift
touch cursor

while true; do
  cursor=$(cat cursor)
  # Without --all, a long message is null. A batch ends with the entry that exceeds 1 MB.
  journalctl --output json --all --quiet ${cursor:+"--after-cursor=$cursor"} "$@" |
    awk '{ print; bytes += length($0) } bytes > 1000000 { exit }' > batch
  if [ -s batch ] && echo "${SEKALI_TOKEN:+authorization: Bearer $SEKALI_TOKEN}" |
    curl --silent --show-error --fail --max-time 60 --header @- --data-binary @batch --output response "$url"; then
    sed -n '$s/.*"__CURSOR" \?: \?"\([^"]*\)".*/\1/p' batch > cursor.new
    mv cursor.new cursor
  else
    sleep 2
  fi
done
