apiVersion: batch/v1
kind: Job
metadata:
  name: naru-apply
  labels: &labels
    app.kubernetes.io/name: naru-apply
    app.kubernetes.io/part-of: naru
  # A Job cannot be changed, so Argo CD and Flux must create it again.
  annotations:
    argocd.argoproj.io/hook: PostSync
    kustomize.toolkit.fluxcd.io/force: enabled
spec:
  # After `kubectl apply`, the attempts of about ten minutes also wait for the brokers.
  backoffLimit: 6
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: *labels
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: apply
          image: naru
          workingDir: /run/naru-apply
          command:
            - sh
            - -c
            - |
              if [ -e /etc/naru/admin.properties ]; then
                set -- --bootstrap-server naru:9096 --command-config /etc/naru/admin.properties
              else
                set -- --bootstrap-server naru:9092
              fi
              exec naru apply cluster.yaml --password-dir /run/secrets/naru-users "$@" $APPLY_ARGUMENTS
          env:
            - name: APPLY_ARGUMENTS
              valueFrom:
                configMapKeyRef: {name: naru-apply, key: arguments, optional: true}
          resources:
            requests:
              cpu: 50m
              memory: 512Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: file, mountPath: /run/naru-apply, readOnly: true}
            - {name: settings, mountPath: /etc/naru, readOnly: true}
            - {name: authority, mountPath: /run/secrets/naru-broker-certificates, readOnly: true}
            - {name: admin, mountPath: /run/secrets/naru-admin, readOnly: true}
            - {name: users, mountPath: /run/secrets/naru-users, readOnly: true}
      # The Secrets are optional because a plaintext cluster has none.
      volumes:
        - name: file
          configMap: {name: naru-apply}
        - name: settings
          configMap: {name: naru-broker}
        - name: authority
          secret:
            secretName: naru-broker-certificates
            items: [{key: ca.pem, path: ca.pem}]
            optional: true
            defaultMode: 0440
        - name: admin
          secret: {secretName: naru-admin, optional: true, defaultMode: 0440}
        - name: users
          secret: {secretName: naru-users, optional: true, defaultMode: 0440}
