# Three nodes whose disks end with their pods. If all pods go at once, only a backup has the data: see docs/operating/disposable.md.
apiVersion: v1
kind: Service
metadata:
  name: dunlin-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes find each other before they are ready
  selector: {app: dunlin}
  ports: [{name: peers, port: 7700}]
---
apiVersion: v1
kind: Service
metadata:
  name: dunlin # for an ingress that speaks TLS
spec:
  selector: {app: dunlin}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dunlin
spec:
  # Of three to five pods, one may be evicted at a time. Of one or two, none may.
  # With six pods or more, write `maxUnavailable: 1` instead. That would not protect a single pod.
  minAvailable: 66%
  selector:
    matchLabels: {app: dunlin}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dunlin
spec:
  replicas: 3
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app: dunlin}
  template:
    metadata:
      labels: {app: dunlin}
    spec:
      terminationGracePeriodSeconds: 60 # for preStop (5 s), the running requests (5 s) and the hand-over (20 s)
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
      topologySpreadConstraints: # copies on one machine would be lost together
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: dunlin}
      containers:
        - name: dunlin
          image: registry.example.org/dunlin:1
          command:
            - dunlin
            - serve
            - --types=/types/types.json
            - --token-file=/keys/tokens
            - --http=0.0.0.0:8080
            - --behind-tls-proxy
            - --host=app.example.org
          ports:
            - {name: peers, containerPort: 7700}
            - {name: http, containerPort: 8080}
          env:
            - {name: DUNLIN_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: DUNLIN_DATA, value: /data/data.db}
            - {name: DUNLIN_LISTEN, value: "0.0.0.0:7700"}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: DUNLIN_JOIN, value: "dunlin-peers.$(NAMESPACE):7700"}
            - {name: DUNLIN_EXPECT, value: "3"}
            - {name: DUNLIN_DISPOSABLE, value: "1"}
            - {name: DUNLIN_KEY_FILE, value: /keys/cluster.key}
            - {name: SQLITE_TMPDIR, value: /data} # a purge needs room for a copy of the data file
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: types, mountPath: /types, readOnly: true}
            - {name: keys, mountPath: /keys, readOnly: true} # without subPath, so that a new key arrives
          lifecycle:
            preStop: # the service needs a moment to send requests elsewhere; keep it short, because it delays the hand-over
              exec: {command: [sleep, "5"]}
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
          resources: # set no limit for the storage: all pods would reach it together, and be evicted with their data
            requests: {cpu: 500m, memory: 1Gi, ephemeral-storage: 10Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
      volumes:
        - name: types
          configMap: {name: dunlin-types}
        - name: keys
          secret: {secretName: dunlin-keys, defaultMode: 288} # 0440
        - name: data
          emptyDir: {}
