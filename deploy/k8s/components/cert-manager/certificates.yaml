# A dedicated CA for this cluster, and one certificate per node. cert-manager renews them.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: naru-self-signed
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: naru-authority
spec:
  isCA: true
  commonName: Naru authority
  secretName: naru-authority
  duration: 87600h
  privateKey:
    algorithm: ECDSA
  issuerRef:
    kind: Issuer
    name: naru-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: naru
spec:
  ca:
    secretName: naru-authority
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: naru-coordinator-1
spec:
  commonName: naru-coordinator-1
  dnsNames:
    - naru-coordinator-1.naru-coordinators.NAMESPACE.svc
    - naru-coordinators.NAMESPACE.svc
    - naru-coordinator-1.naru-coordinators
  secretName: naru-coordinator-1
  duration: 2160h
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    encoding: PKCS8
    rotationPolicy: Always
  # Nodes read the certificate and its key from a single file.
  additionalOutputFormats:
    - type: CombinedPEM
  issuerRef:
    kind: Issuer
    name: naru
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: naru-coordinator-2
spec:
  commonName: naru-coordinator-2
  dnsNames:
    - naru-coordinator-2.naru-coordinators.NAMESPACE.svc
    - naru-coordinators.NAMESPACE.svc
    - naru-coordinator-2.naru-coordinators
  secretName: naru-coordinator-2
  duration: 2160h
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    encoding: PKCS8
    rotationPolicy: Always
  # Nodes read the certificate and its key from a single file.
  additionalOutputFormats:
    - type: CombinedPEM
  issuerRef:
    kind: Issuer
    name: naru
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: naru-coordinator-3
spec:
  commonName: naru-coordinator-3
  dnsNames:
    - naru-coordinator-3.naru-coordinators.NAMESPACE.svc
    - naru-coordinators.NAMESPACE.svc
    - naru-coordinator-3.naru-coordinators
  secretName: naru-coordinator-3
  duration: 2160h
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    encoding: PKCS8
    rotationPolicy: Always
  # Nodes read the certificate and its key from a single file.
  additionalOutputFormats:
    - type: CombinedPEM
  issuerRef:
    kind: Issuer
    name: naru
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: naru-broker-1
spec:
  commonName: naru-broker-1
  dnsNames:
    - naru-broker-1.naru-brokers.NAMESPACE.svc
    - naru.NAMESPACE.svc
    - naru
  secretName: naru-broker-1
  duration: 2160h
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    encoding: PKCS8
    rotationPolicy: Always
  # Nodes read the certificate and its key from a single file.
  additionalOutputFormats:
    - type: CombinedPEM
  issuerRef:
    kind: Issuer
    name: naru
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: naru-broker-2
spec:
  commonName: naru-broker-2
  dnsNames:
    - naru-broker-2.naru-brokers.NAMESPACE.svc
    - naru.NAMESPACE.svc
    - naru
  secretName: naru-broker-2
  duration: 2160h
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    encoding: PKCS8
    rotationPolicy: Always
  # Nodes read the certificate and its key from a single file.
  additionalOutputFormats:
    - type: CombinedPEM
  issuerRef:
    kind: Issuer
    name: naru
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: naru-broker-3
spec:
  commonName: naru-broker-3
  dnsNames:
    - naru-broker-3.naru-brokers.NAMESPACE.svc
    - naru.NAMESPACE.svc
    - naru
  secretName: naru-broker-3
  duration: 2160h
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    encoding: PKCS8
    rotationPolicy: Always
  # Nodes read the certificate and its key from a single file.
  additionalOutputFormats:
    - type: CombinedPEM
  issuerRef:
    kind: Issuer
    name: naru
