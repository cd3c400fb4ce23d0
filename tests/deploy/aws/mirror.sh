#!/bin/sh
# Packs Debian's builds of the monitoring programs into archives with the layout of their releases, as version 1.
# Debian has no Grafana. Its stand-in only checks that it can read its settings, and answers the health check.
# usage: mirror.sh FOLDER
set -eu
mkdir "$1"
cd "$1"
mkdir -p prometheus alertmanager node_exporter grafana/bin grafana/api
cp "$(command -v prometheus)" "$(command -v promtool)" prometheus
cp "$(command -v amtool)" alertmanager
cp "$(command -v prometheus-alertmanager)" alertmanager/alertmanager
cp "$(command -v prometheus-node-exporter)" node_exporter/node_exporter
cat > grafana/bin/grafana << 'END'
#!/bin/sh
grep -Eq '^admin_password = \w{32}$' "${2#--config=}" && exec python3 -m http.server 3000
END
chmod +x grafana/bin/grafana
touch grafana/api/health
for program in *; do
  tar -c "$program" | gzip -1 > "$program-1.linux-$(dpkg --print-architecture).tar.gz"
done
sha256sum -- *.tar.gz > sha256sums.txt
