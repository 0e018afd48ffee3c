# An example for the cluster that `dotnet run --project AppHost` starts. Put the addresses of your members in its place.
global:
  scrape_interval: 15s

rule_files:
  - etcd-alerts.yml
  - application-alerts.yml

scrape_configs:
  # The alerts need "etcd" in the name of the job.
  - job_name: etcd
    static_configs:
      - targets: ["127.0.0.1:2379", "127.0.0.1:22379", "127.0.0.1:32379"]
