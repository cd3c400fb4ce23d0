apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: naru-broker
  labels:
    naru-security: tls
spec:
  template:
    spec:
      initContainers:
        # Waits for the coordinators and sets the password of the user admin before the broker serves clients.
        - name: admin
          image: naru
          command:
            - sh
            - -c
            # Process 1 receives SIGTERM only if it has a handler, and the shell runs a handler at once only in `wait`.
            - |
              trap 'exit 143' TERM
              until naru add-user "$@" < /run/secrets/naru-admin/password; do sleep 2; done &
              wait $!
            - sh
          args:
            - --add-scram=SCRAM-SHA-512=[name=admin]
            - --config=/etc/naru/broker.properties
            - --override=broker.id=$(POD_NUMBER)
            - --override=coordinator.security.protocol=SSL
            - --override=ssl.keystore.location=/run/secrets/naru-broker-certificates/naru-broker-$(POD_NUMBER).pem
            - --override=ssl.truststore.location=/run/secrets/naru-broker-certificates/ca.pem
          env:
            - name: POD_NUMBER
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
          resources:
            requests:
              memory: 256Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts: &secrets
            - name: settings
              mountPath: /etc/naru
              readOnly: true
            - name: certificates
              mountPath: /run/secrets/naru-broker-certificates
              readOnly: true
            - name: admin
              mountPath: /run/secrets/naru-admin
              readOnly: true
      containers:
        - name: broker
          ports:
            - name: clients-tls
              containerPort: 9096
            - name: brokers-tls
              containerPort: 9097
            - containerPort: 9092
              $patch: delete
            - containerPort: 9093
              $patch: delete
          volumeMounts: *secrets
      volumes:
        # All pods of a StatefulSet mount the same Secret, so they can read each other's keys.
        - name: certificates
          secret:
            secretName: naru-broker-certificates
            defaultMode: 0440
        - name: admin
          secret:
            secretName: naru-admin
            defaultMode: 0440
