#!/usr/bin/env bash
# Runs real programs on Unix sockets, and writes what each has logged to formats/NAME.txt.
#
#   unshare --mount --net --uts bash tests/log-samples/record-formats.sh [NAME…]
#
# It needs root, Debian's haproxy, redis-server, rsyslog, systemd, ruby-railties and php-monolog, and
# gunicorn and uvicorn in the PATH. Each function is one sample.
set -eu
samples=$(realpath "$(dirname "$0")")
mount -t tmpfs none /srv
mount -t tmpfs none /run
hostname web-1
mkdir -p /srv/shop/app
cd /srv/shop
cp "$samples"/programs/* app

serve() { rm -f socket; "$@" & timeout 60 sh -c 'until [ -S socket ]; do sleep 0.2; done'; }
stop() { sleep 3; kill "$@" $!; wait $! 2> /dev/null || true; }
pay() { curl -so /dev/null --unix-socket socket -X POST 'http://shop/pay?card=7'; }
coloured() { printf '\033[31mERROR\033[0m card declined\n2026-03-04T10:00:00.000Z\tWARN\tshop/main.go:7\tstock is low\n'; }

record_haproxy() {
  printf '%s\n' 'listen shop' 'mode http' 'bind /srv/shop/socket' 'log stdout format raw daemon' 'option httplog' \
    'timeout client 5s' 'timeout connect 5s' 'timeout server 5s' 'server a /srv/shop/missing check' > haproxy.cfg
  serve haproxy -f haproxy.cfg 2>&1
  pay && stop
}
record_redis() {
  mkdir gone
  serve redis-server --port 0 --unixsocket /srv/shop/socket --dir gone
  rmdir gone
  redis-cli -s socket save > /dev/null && stop -KILL
}
record_gunicorn() { serve gunicorn --bind unix:socket --access-logfile - wsgiref.simple_server:demo_app && pay && stop; }
record_uvicorn() { serve uvicorn --uds socket --app-dir app api:app && pay && stop; }
record_rsyslog() {
  printf '%s\n' 'module(load="imuxsock" SysSock.Name="/srv/shop/socket")' 'user.* /srv/shop/syslog' > rsyslog.conf
  serve rsyslogd -n -i NONE -f rsyslog.conf
  coloured | logger --socket socket --tag shop -i && stop
  cat syslog
}
record_journald() {
  mount -t tmpfs none /var/log
  echo 0123456789abcdef0123456789abcdef > machine-id && mount --bind machine-id /etc/machine-id
  mkdir -p /run/systemd/journald.conf.d
  printf '[Journal]\nReadKMsg=no\nAudit=\n' > /run/systemd/journald.conf.d/sample.conf
  /lib/systemd/systemd-journald &
  timeout 60 sh -c 'until [ -S /run/systemd/journal/stdout ]; do sleep 0.2; done'
  coloured | systemd-cat --identifier shop && stop
  journalctl --output json --identifier shop --output-fields MESSAGE,PRIORITY,_HOSTNAME
}
record_rails() { RAILS_ENV=production ruby /srv/shop/app/shop.rb; }
record_rails-timed() { FORMATTER=1 record_rails; }
record_php() { php -d log_errors=1 -d error_log=php.log -d date.timezone=Europe/Berlin app/shop.php && cat php.log; }

for name in ${*:-$(compgen -A function record_ | cut -d_ -f2)}; do "record_$name" > "$samples/formats/$name.txt"; done
