#!/bin/sh
# Installs this folder as the service sekali, and starts it unless it runs already.
#
#   sh install.sh USER@HOST   on that machine; all arguments go to ssh
#   sh install.sh             on this machine
#
# Run it again after each change. A node reloads its clients, hooks and certificate by itself, and
# reads its other settings at its next start. The data in /var/lib/sekali is never touched.

set -eu
CDPATH='' cd -- "$(dirname -- "$0")"

fail() {
  echo "install.sh: $1" >&2
  exit 1
}

for file in *; do
  [ -e "$file" ] || fail "$file is a broken link. Copy a machine's folder with scp -r or cp -rL"
done

if [ $# -gt 0 ]; then
  tar -chf - -- * | ssh "$@" 'set -e; copy=$(mktemp -d); trap "rm -r $copy" EXIT; tar -xmof - -C "$copy"; sh "$copy/install.sh"'
  exit
fi
[ "$(id -u)" = 0 ] || exec sudo env DESTDIR="${DESTDIR:-}" sh ./install.sh

# DESTDIR is the root of another system, as in `make install`.
target=${DESTDIR:-}/etc/sekali
program=${DESTDIR:-}/opt/sekali/node_modules/sekali/cluster/sekali.mjs
node_id=$(sed -n 's/^NODE_ID=//p' settings)

[ -f "$program" ] || fail 'the package is missing: npm install --prefix /opt/sekali …'
# A node must never get files with which it could not start again.
node --env-file=settings "$program" node --print-config > /dev/null
if [ -f "$target/settings" ]; then
  present=$(sed -n 's/^NODE_ID=//p' "$target/settings")
  [ "$present" = "$node_id" ] || fail "this machine is $present, not $node_id. If $present is gone for good, delete /etc/sekali and /var/lib/sekali"
  # A rotation changes only one of the two.
  cmp -s secret "$target/secret" || cmp -s ca.pem "$target/ca.pem" || fail 'this machine belongs to another cluster: both its secret and its CA differ'
fi

id sekali > /dev/null 2>&1 || useradd --system --user-group sekali
umask 027
mkdir -p "$target"
chgrp sekali "$target"
chmod 750 "$target"

# By a rename, so that a running node never reads half of a file.
put() {
  cat -- "$1" > "$target/.new.$$"
  chgrp sekali "$target/.new.$$"
  mv -f "$target/.new.$$" "$target/$1"
}
for file in *; do
  case $file in
    settings | install.sh | sekali.service) ;;
    *) [ -d "$file" ] || put "$file" ;;
  esac
done
# Last, so that the checks above do not take an interrupted first run for another cluster.
put settings

install -m 644 sekali.service "${DESTDIR:-}/etc/systemd/system/sekali.service"
systemctl daemon-reload
systemctl enable --now sekali
echo "$node_id is installed. Its log: journalctl -u sekali"
