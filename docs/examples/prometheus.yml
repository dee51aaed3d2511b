rule_files: [alerts.yml]

scrape_configs:
  - job_name: lpmos-dc1 # the alerts expect a name that begins with lpmos
    scrape_interval: 15s
    scheme: https
    tls_config:
      ca_file: lpmos-ca.pem
    authorization:
      credentials_file: lpmos-token
    static_configs:
      - targets: ["10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080"] # names, if the nodes have "hosts"
        labels:
          cluster: dc1
