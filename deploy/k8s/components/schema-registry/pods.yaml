apiVersion: apps/v1
kind: Deployment
metadata:
  name: naru-schema-registry
  labels: &labels
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: schema-registry
spec:
  replicas: 2
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
      containers:
        - name: schema-registry
          image: naru
          command: [naru, schema-registry]
          args:
            - --config=/etc/naru/schema-registry.properties
          ports:
            - name: rest
              containerPort: 8081
            - name: http
              containerPort: 9407
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 512Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: settings
              mountPath: /etc/naru
              readOnly: true
            - name: credentials
              mountPath: /run/secrets/naru-schema-registry
              readOnly: true
      volumes:
        - name: settings
          configMap:
            name: naru-schema-registry
        - name: credentials
          secret:
            secretName: naru-schema-registry
            defaultMode: 0440
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: naru-schema-registry
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: naru
      app.kubernetes.io/component: schema-registry
