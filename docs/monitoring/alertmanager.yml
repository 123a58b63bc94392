# Settings for Alertmanager that send each alert, and its end, to a webhook. Put your pager or chat here.

route:
  receiver: on-call
  group_by: [alertname, topic]
  group_wait: 10s
  group_interval: 1m

receivers:
  - name: on-call
    webhook_configs:
      - url: http://127.0.0.1:5001/alerts
