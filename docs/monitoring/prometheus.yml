# Settings for Prometheus, for the three nodes that `npm start` runs on this machine. If you use other machines, write
# the client address of each node here, not its peer address. The alerts need the job name `sekali`.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - sekali.rules.yml

scrape_configs:
  - job_name: sekali
    static_configs:
      - targets: ['127.0.0.1:8001', '127.0.0.1:8002', '127.0.0.1:8003']
        # With several shards (docs/operations/shards.md), each has a list of its own:
        # labels: { shard: '0' }
