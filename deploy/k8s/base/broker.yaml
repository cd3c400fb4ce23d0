apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: naru-broker
  labels: &labels
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: broker
spec:
  serviceName: naru-brokers
  replicas: 3
  # A pod's ordinal is its broker.id. Ordinals start at 1, as in the documentation.
  ordinals:
    start: 1
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 5
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      # Covers the wait in before-stop.mjs, plus 25 seconds for the controlled shutdown.
      terminationGracePeriodSeconds: 300
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
      containers:
        - name: broker
          image: naru
          command: [naru, broker]
          args:
            - --config
            - /etc/naru/broker.properties
            - --override
            - broker.id=$(POD_NUMBER)
            - --override
            - broker.rack=$(ZONE)
            - --override
            - host.id=$(NODE_NAME)
            - --override
            - advertised.listeners=PLAINTEXT://$(HOST):9092,INTERNAL://$(HOST):9093
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: POD_NUMBER
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            # Kubernetes 1.35 and later copy this label from the node. On earlier versions, brokers have no rack.
            - name: ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: HOST
              value: $(POD_NAME).naru-brokers.$(POD_NAMESPACE).svc
          ports:
            - name: clients
              containerPort: 9092
            - name: brokers
              containerPort: 9093
            - name: http
              containerPort: 9404
          # Log recovery after a crash can take minutes.
          startupProbe:
            httpGet:
              path: /startupz
              port: http
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A condition that all brokers share, such as full volumes, must not empty the bootstrap Service.
          readinessProbe:
            httpGet:
              path: /readyz?scope=bootstrap
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                command: [node, /etc/naru/before-stop.mjs, '9404', '240']
          resources:
            requests:
              cpu: '1'
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: settings
              mountPath: /etc/naru
              readOnly: true
            - name: data
              mountPath: /data
      volumes:
        - name: settings
          configMap:
            name: naru-broker
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
