global:
  scrape_interval: 10s
  evaluation_interval: 10s
rule_files: [alerts.yml]
alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]
scrape_configs:
  - job_name: tgcache
    static_configs:
      - targets: ["10.0.0.1:8001", "10.0.0.2:8001", "10.0.0.3:8001"]
    # Remove these three lines if the nodes don't use TLS.
    scheme: https
    tls_config:
      ca_file: tgcache-ca.crt
    basic_auth:
      username: monitoring
      password_file: monitoring-password
  # For TgcacheUploadFails, add the node exporter of the machine that uploads backups.
  # - job_name: node
  #   static_configs:
  #     - targets: ["10.0.0.1:9100"]
