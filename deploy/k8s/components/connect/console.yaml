# Connects the brokers' console to the workers, as the user admin of the REST API.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=console.connect.url=https://naru-connect:8083
# Flux and the kubelet both turn $$ into $. An exemption from Flux's substitution would also disable a user's variables.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=console.connect.credentials=admin:$${file:/run/secrets/naru-connect/users.properties:admin}
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=console.ssl.truststore.location=/run/secrets/naru-broker-certificates/ca.pem
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=config.providers=file
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value: {name: connect, mountPath: /run/secrets/naru-connect, readOnly: true}
- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: connect
    secret:
      secretName: naru-connect
      defaultMode: 0440
      items: [{key: users.properties, path: users.properties}]
