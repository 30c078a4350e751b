# Three nodes on Kubernetes, with the shop of examples/ as the program. docs/deploy.md has the steps.
apiVersion: v1
kind: Service
metadata:
  name: shop-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes find each other before they are ready
  selector: {app: shop}
  ports: [{name: peers, port: 7700}]
---
apiVersion: v1
kind: Service
metadata:
  name: shop # for an ingress that speaks TLS
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1 # decisions need two of three voters
  selector:
    matchLabels: {app: shop}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop
spec:
  serviceName: shop-peers
  replicas: 3
  podManagementPolicy: Parallel # a node that is being refilled or repaired must not keep the others from starting
  minReadySeconds: 10 # an update leaves each node time to take up its work
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
      affinity:
        podAntiAffinity: # copies on one machine would be lost together
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: shop}
      containers:
        - name: shop
          image: registry.example.org/shop:1
          command: [shop, "0.0.0.0:8080"]
          ports:
            - {name: peers, containerPort: 7700}
            - {name: http, containerPort: 8080}
          env:
            - {name: DUNLIN_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: DUNLIN_DATA, value: /data/data.db}
            - {name: DUNLIN_LISTEN, value: "0.0.0.0:7700"}
            - {name: DUNLIN_ANNOUNCE, value: "$(DUNLIN_NAME).shop-peers:7700"}
            - {name: DUNLIN_JOIN, value: "shop-peers:7700"}
            - {name: DUNLIN_KEY_FILE, value: /keys/cluster.key}
            - {name: SQLITE_TMPDIR, value: /data} # a purge needs room for a copy of the data file
            - {name: SHOP_HOST, value: shop.example.org}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: keys, mountPath: /keys, readOnly: true} # without subPath, so that a new key arrives
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          resources:
            requests: {cpu: 500m, memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
      volumes:
        - name: keys
          secret: {secretName: shop-keys, defaultMode: 288} # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
