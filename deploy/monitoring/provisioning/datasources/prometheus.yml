# Grafana reads this folder when GF_PATHS_PROVISIONING names its parent.
# Grafana overwrites an existing data source of the same name, and does not start if two files each declare a default.
# This data source therefore has its own name and is not the default.
apiVersion: 1
datasources:
  - name: Naru
    uid: naru
    type: prometheus
    access: proxy
    url: http://localhost:9090
