# Publishes one event with curl, with retries and failover. Run it with: bash publish.sh

nodes=(http://127.0.0.1:8001 http://127.0.0.1:8002 http://127.0.0.1:8003)

publish() {
  for attempt in {0..19}; do
    response=$(curl -s -m 15 -w '\n%{http_code}' "${nodes[attempt % 3]}/publish" \
      -H 'content-type: application/json' -d "$1") || response='no response'
    case ${response##*$'\n'} in
      200) echo "${response%$'\n'*}"; return 0 ;;
      429 | 5?? | 'no response') sleep $((attempt < 5 ? attempt : 5)) ;;
      *) echo "${response%$'\n'*}" >&2; return 1 ;; # The event is wrong.
    esac
  done
  echo 'not known whether the event is stored' >&2
  return 1
}

publish '{"topic":"orders","event_id":"o-1","payload":{"total":42}}'
