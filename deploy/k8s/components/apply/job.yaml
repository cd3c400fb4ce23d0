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
                second=/run/secrets/naru-users/admin
                if [ -e $second ] && [ "$(cat $second)" != "$(cat /run/secrets/naru-admin/password)" ]; then
                  echo "Remove the entry admin from the Secret naru-users. A second password would lock out the tools." >&2
                  if grep -Eq 'name\W+admin([^[:alnum:]_.-]|$)' cluster.yaml; then exit 1; fi
                fi
                # These files override passwordFile and passwordEnv, so cluster.yaml cannot change the password either.
                find -L /run/secrets/naru-users -maxdepth 1 -type f -exec ln -st /run/passwords {} +
                ln -sf /run/secrets/naru-admin/password /run/passwords/admin
                set -- --bootstrap-server naru:9096 --command-config /etc/naru/admin.properties \
                  --password-dir /run/passwords
              else
                set -- --bootstrap-server naru:9092 --password-dir /run/secrets/naru-users
              fi
              exec naru apply cluster.yaml "$@" $APPLY_ARGUMENTS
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
            - {name: passwords, mountPath: /run/passwords}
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
        - name: passwords
          emptyDir: {}
