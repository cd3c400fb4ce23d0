---
# Override the settings of the template. See docs/connect/deployment.md.
connect_settings: {}
schema_registry_settings: {}
# Values that connectors refer to as ${file:/etc/naru-connect/secrets.properties:NAME}.
connect_secrets: {}
# A tar archive on the control machine with drivers in node_modules, and with your own plugins.
connect_plugins: ""
# Limits for all memory of a process.
connect_memory_max: 1G
schema_registry_memory_max: 512M
