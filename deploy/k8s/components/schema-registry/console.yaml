# Connects the brokers' console to the registry, as the user admin of the REST API.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=console.schema.registry.url=https://naru-schema-registry:8081
# Flux and the kubelet both turn $$ into $. An exemption from Flux's substitution would also disable a user's variables.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=console.schema.registry.credentials=admin:$${file:/run/secrets/naru-schema-registry/users.properties:admin}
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
  value: {name: schema-registry, mountPath: /run/secrets/naru-schema-registry, readOnly: true}
- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: schema-registry
    secret:
      secretName: naru-schema-registry
      defaultMode: 0440
      items: [{key: users.properties, path: users.properties}]
