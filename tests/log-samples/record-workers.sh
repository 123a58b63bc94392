#!/bin/sh
# Records the default logs of three job queues in formats/. Each runs a job that succeeds and one that fails.
# It needs redis-server, sidekiq, and Python with celery[redis] and rq.
set -eu
out=$(cd "$(dirname "$0")/formats" && pwd)
work=$(mktemp -d)
cd "$work"
export TZ=UTC PYTHONUNBUFFERED=1 PYTHONWARNINGS=ignore REDIS_URL="unix://$work/redis.sock"
redis-server --port 0 --unixsocket redis.sock --save '' > /dev/null &
redis=$!
trap 'kill $redis; rm -r "$work"' EXIT
until [ -S redis.sock ]; do sleep 0.2; done

# Stops the last background process when its log has this text.
stop_at() {
  until grep -qs "$1" "$2"; do sleep 0.2; done
  kill $!
  wait $! || true
}

cat > shop.py << 'END'
def mail():
    return "sent"
def pay():
    raise ValueError("card declined")
END
cat > tasks.py << END
import celery, logging, shop
app = celery.Celery(broker="redis+socket://$work/redis.sock")
@app.task
def mail():
    logging.warning("stock is low")
pay = app.task(shop.pay)
END
python -c 'import tasks; tasks.mail.delay(); tasks.pay.delay()'
celery -A tasks worker --concurrency 1 --hostname shop --loglevel INFO --logfile celery.log > /dev/null &
stop_at '^ValueError' celery.log

for job in mail pay; do rq enqueue --url "$REDIS_URL" --quiet "shop.$job"; done
rq worker --url "$REDIS_URL" --name shop --burst > rq.log 2>&1

cat > shop.rb << 'END'
require 'sidekiq'
$stdout.sync = true
class Pay
  include Sidekiq::Worker
  def perform(card) = card == 'good' ? logger.error('stock is empty') : raise('card declined')
end
END
ruby -r ./shop.rb -e 'Pay.perform_async("good"); Pay.perform_async("bad")'
sidekiq --require ./shop.rb --concurrency 1 > sidekiq.log &
stop_at 'RuntimeError' sidekiq.log

for name in celery rq sidekiq; do
  sed "s|$work|/srv/shop|g; s|\"/[^\"]*/site-packages|\"/srv/venv|" $name.log > "$out/$name.txt"
done
