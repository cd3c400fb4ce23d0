# A listener for `kubectl port-forward`, which broker N advertises as localhost:1909N. It binds the pod's loopback
# interface, so no other pod reaches it. It supports nine brokers, and cannot be combined with the component outside.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - target:
      kind: StatefulSet
      name: naru-broker
      labelSelector: '!naru-security'
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --override=listeners=PLAINTEXT://:9092,INTERNAL://:9093,FORWARDED://127.0.0.1:9099
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --override=listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,FORWARDED:PLAINTEXT
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: "--override=advertised.listeners=PLAINTEXT://$(HOST):9092,INTERNAL://$(HOST):9093,\
          FORWARDED://localhost:1909$(POD_NUMBER)"
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: forwarded, containerPort: 9099}}
  - target:
      kind: StatefulSet
      name: naru-broker
      labelSelector: naru-security=tls
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --override=listeners=USERS://:9096,BROKERS://:9097,FORWARDED://127.0.0.1:9099
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --override=listener.security.protocol.map=USERS:SASL_SSL,BROKERS:SSL,FORWARDED:SASL_SSL
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: "--override=advertised.listeners=USERS://$(HOST):9096,BROKERS://$(HOST):9097,\
          FORWARDED://localhost:1909$(POD_NUMBER)"
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: forwarded, containerPort: 9099}}
