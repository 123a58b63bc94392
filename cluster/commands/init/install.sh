#!/bin/sh
# Installs this folder as the service sekali, starts it unless it runs already, and waits until it listens.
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

# The service has neither the PATH of this shell, nor the homes in which nvm keeps its programs.
service_path=$(systemctl show-environment | sed -n 's/^PATH=//p')
node=$(PATH=$service_path; command -v node) || fail "the service would not find node: install Node.js 26 in one of $service_path"
case $(readlink -f -- "$node") in
  "${DESTDIR:-}"/root/* | "${DESTDIR:-}"/home/*) fail "$node leads into a home, which the service cannot read: install Node.js 26 for the whole machine" ;;
esac

# systemd and Node.js agree only on comments that have a line of their own, and on these values.
plain='[^#"'\''`\\]*'
quoted='"[^"\\]*"|'"'[^']*'"
odd=$(grep -nvE "^[[:space:]]*(#(.*[^\\])?)?\$|^[A-Za-z_][A-Za-z0-9_]*=($plain|$quoted)\$" settings | sed 's/:.*//;q')
[ -z "$odd" ] || fail "systemd would misread line $odd of settings. Write NAME=value, without export and without a comment behind it, and put a value with #, \\ or quotes in single quotes"
# A node must never get files with which it could not start again.
"$node" --env-file=settings "$program" node --print-config > /dev/null
if [ -f "$target/settings" ]; then
  present=$(sed -n 's/^NODE_ID=//p' "$target/settings")
  [ "$present" = "$node_id" ] || fail "this machine is $present, not $node_id. If $present is gone for good, delete /etc/sekali and /var/lib/sekali"
  # A rotation changes only one of the two.
  cmp -s secret "$target/secret" || cmp -s ca.pem "$target/ca.pem" || fail 'this machine belongs to another cluster: both its secret and its CA differ'
fi

# With the installed settings. The handshake tells a node from a program without TLS on its port.
listens() {
  [ -f "$target/settings" ] && "$node" --env-file="$target/settings" -e '
    const { HOST, PORT, TLS_CERT_FILE } = process.env
    const host = { "0.0.0.0": "127.0.0.1", "::": "127.0.0.1" }[HOST] ?? (HOST || "127.0.0.1")
    const options = { host, port: PORT || 8001, rejectUnauthorized: false, timeout: 1000 }
    require(TLS_CERT_FILE ? "node:tls" : "node:net")
      .connect(options, () => process.exit(0))
      .on("timeout", () => process.exit(1))
      .on("error", () => process.exit(1))'
}
is_active() { systemctl is-active --quiet sekali; }
# A running node keeps its old port, and one that restores a backup listens only afterwards.
was_running=no
if is_active && { listens || grep -qs '^RESTORE_FROM=' "$target/settings"; }; then was_running=yes; fi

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

start_seconds_max=60
deadline=$(($(date +%s) + start_seconds_max))
until [ $was_running = yes ] || { listens && is_active; }; do
  if ! is_active || [ "$(date +%s)" -ge $deadline ]; then
    journalctl -u sekali -n 20 --no-pager >&2
    fail "$node_id is installed, but does not listen. Above is the end of its log: journalctl -u sekali"
  fi
  sleep 0.5
done
echo "$node_id is installed. Its log: journalctl -u sekali"
