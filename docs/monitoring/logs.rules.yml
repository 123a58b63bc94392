# Alerts on logs, for the job in logs.prometheus.yml. In the links, write the address at which people reach sekali.
#
# Every node counts the same events, so the rules take the maximum, and one node is enough. While none responds,
# as during an election, the part after `or` keeps a firing alert from resolving.

groups:
  - name: sekali-logs
    rules:
      - alert: LogsManyErrors
        expr: >-
          max by (topic) (sekali_search_events{job="sekali-errors"}) >= 50
          or (max by (topic) (ALERTS{alertname="LogsManyErrors", alertstate="firing"})
          unless on () up{job="sekali-errors"} == 1)
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.topic }} has logged at least 50 errors in five minutes.'
          explorer: 'http://127.0.0.1:8001/explore?topic={{ $labels.topic | urlquery }}&q=level:%3E%3Derror&since=1h'

      - alert: LogsServiceSilent
        expr: >-
          time() - max by (topic) (sekali_search_last_arrival_timestamp_seconds{job="sekali-errors"}) > 600
          or (max by (topic) (ALERTS{alertname="LogsServiceSilent", alertstate="firing"})
          unless on () up{job="sekali-errors"} == 1)
        labels:
          severity: critical
        annotations:
          summary: 'Nothing has arrived in {{ $labels.topic }} for ten minutes.'
          explorer: 'http://127.0.0.1:8001/explore?topic={{ $labels.topic | urlquery }}&since=all'

      - alert: LogsNoNodeResponds
        expr: absent(up{job="sekali-errors"} == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No node has completed a scrape for a minute, so the alerts on logs are blind.'
          explorer: 'http://127.0.0.1:8001/explore?topic=logs.**'
