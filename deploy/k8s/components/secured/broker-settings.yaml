# Later arguments take precedence over broker.properties.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=listeners=USERS://:9096,BROKERS://:9097
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=advertised.listeners=USERS://$(HOST):9096,BROKERS://$(HOST):9097
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=listener.security.protocol.map=USERS:SASL_SSL,BROKERS:SSL
- {op: add, path: /spec/template/spec/containers/0/args/-, value: --override=inter.broker.listener.name=BROKERS}
- {op: add, path: /spec/template/spec/containers/0/args/-, value: --override=coordinator.security.protocol=SSL}
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=ssl.keystore.location=/run/secrets/naru-broker-certificates/naru-broker-$(POD_NUMBER).pem
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=ssl.truststore.location=/run/secrets/naru-broker-certificates/ca.pem
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=listener.name.brokers.ssl.client.auth=required
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: '--override=broker.principals=User:CN=naru-broker-{id}'
- {op: add, path: /spec/template/spec/containers/0/args/-, value: --override=sasl.enabled.mechanisms=SCRAM-SHA-512}
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
- {op: add, path: /spec/template/spec/containers/0/args/-, value: '--override=super.users=User:admin'}
# The component metrics-token provides this file. Without it, the HTTP port names topics only to the broker's own token.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=metrics.token.file=/run/secrets/naru-metrics/token
