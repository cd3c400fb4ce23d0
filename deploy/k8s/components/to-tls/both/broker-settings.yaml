# Later arguments take precedence over those of the component "secured".
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=listeners=PLAINTEXT://:9092,INTERNAL://:9093,USERS://:9096,BROKERS://:9097
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --override=listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,USERS:SASL_SSL,BROKERS:SSL
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: "--override=advertised.listeners=PLAINTEXT://$(HOST):9092,INTERNAL://$(HOST):9093,\
    USERS://$(HOST):9096,BROKERS://$(HOST):9097"
# Unauthenticated clients keep all permissions during the migration.
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: '--override=super.users=User:admin;User:ANONYMOUS'
- {op: add, path: /spec/template/spec/containers/0/args/-, value: --override=network.trusted=true}
