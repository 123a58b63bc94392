# Settings for Prometheus that turn the logs in sekali into alerts (docs/guides/counts.md). List every node.
# To watch the nodes as well, add the job and the rules of prometheus.yml.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - logs.rules.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ['127.0.0.1:9093']

scrape_configs:
  - job_name: sekali-errors
    metrics_path: /metrics/search
    params:
      topic: ['logs.**']
      q: ['level:>=error']
      window: [5m]
      by: [topic]
    # Prometheus renames the labels of `by: [job]` and `by: [instance]` to exported_job and exported_instance.
    # With CLIENTS_FILE, it needs a token with the right `read` for these topics:
    # authorization: { credentials_file: /etc/prometheus/sekali.token }
    static_configs:
      - targets: ['127.0.0.1:8001', '127.0.0.1:8002', '127.0.0.1:8003']
        # With several shards, list the nodes of the shard that has these topics.
