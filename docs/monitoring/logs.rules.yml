# Alerts on logs, for the job in logs.prometheus.yml. In the links, write the address at which people reach sekali.
#
# Every node counts the same events, so the rules take the maximum, and one node is enough. While none responds,
# the last `or` keeps a firing alert from resolving. `keep_firing_for` needs Prometheus 2.42 or later.

groups:
  - name: sekali-logs
    rules:
      - alert: LogsManyErrors
        expr: >-
          max by (topic) (sekali_search_events{job="sekali-errors"}) >= 50
          or (max by (topic) (ALERTS{alertname="LogsManyErrors", alertstate="firing"})
          unless on () up{job="sekali-errors"} == 1)
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.topic }} has logged at least 50 errors in five minutes.'
          explorer: 'http://127.0.0.1:8001/explore?topic={{ $labels.topic | urlquery }}&q=level:%3E%3Derror&since=1h'

      - record: topic:sekali_logs_silence:seconds
        expr: time() - max by (topic) (sekali_search_last_arrival_timestamp_seconds{job="sekali-errors"})

      # The topic was heard within two minutes at 260 of a day's 288 samples.
      - record: topic:sekali_logs_steady:count1d
        expr: count_over_time((topic:sekali_logs_silence:seconds < 120)[1d:5m]) >= 260

      # In place of logs.example, name the topics that must be watched from their first line on.
      - alert: LogsServiceSilent
        expr: >-
          (topic:sekali_logs_silence:seconds > 600 < 86400 and on (topic) (
          last_over_time(topic:sekali_logs_steady:count1d[1d])
          or topic:sekali_logs_silence:seconds{topic=~"logs.example"}))
          or (max by (topic) (ALERTS{alertname="LogsServiceSilent", alertstate="firing"})
          unless on () up{job="sekali-errors"} == 1)
        # It takes ten more minutes to see that the silence is back.
        keep_firing_for: 20m
        labels:
          severity: critical
        annotations:
          summary: 'Nothing has arrived in {{ $labels.topic }} for ten minutes.'
          explorer: 'http://127.0.0.1:8001/explore?topic={{ $labels.topic | urlquery }}&since=all'

      - record: topic:sekali_logs_delay:seconds
        expr: max by (topic) (abs(sekali_search_last_delay_seconds{job="sekali-errors"}))

      # A topic may have several senders, so a fifth of the samples is enough. A single late event counts
      # only if it is off by a multiple of half an hour, as with a wrong time zone.
      - alert: LogsTimesOff
        expr: >-
          avg_over_time((topic:sekali_logs_delay:seconds > bool 240)[10m:15s]) > 0.2
          and on (topic) (
          changes(sekali_search_last_arrival_timestamp_seconds{job="sekali-errors"}[10m]) >= 3
          or on (topic) (((topic:sekali_logs_delay:seconds > 1700 < 54000) + 10) % 1800 < 20
          and topic:sekali_logs_silence:seconds < 3600))
        for: 10m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The timestamps in {{ $labels.topic }} are far from their arrival, so its errors raise no alert. Check its time zone and its shipper.'
          explorer: 'http://127.0.0.1:8001/explore?topic={{ $labels.topic | urlquery }}&since=all'

      - alert: LogsNoNodeResponds
        expr: absent(up{job="sekali-errors"} == 1)
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: 'No node has completed a scrape for a minute, so the alerts on logs are blind.'
          explorer: 'http://127.0.0.1:8001/explore?topic=logs.**'
