# Three nodes on Kubernetes. docs/operating/deploy.md has the steps.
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
kind: StatefulSet
metadata:
  name: dunlin
spec:
  serviceName: dunlin-peers
  replicas: 3
  podManagementPolicy: Parallel # a node that is being refilled or repaired must not keep the others from starting
  minReadySeconds: 10 # an update leaves each node time to take up its work
  selector:
    matchLabels: {app: dunlin}
  template:
    metadata:
      labels: {app: dunlin}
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
            - {name: DUNLIN_ANNOUNCE, value: "$(DUNLIN_NAME).dunlin-peers:7700"}
            - {name: DUNLIN_JOIN, value: "dunlin-peers:7700"}
            - name: DUNLIN_FOUNDERS # only most of these can found the cluster
              value: "dunlin-0.dunlin-peers:7700,dunlin-1.dunlin-peers:7700,dunlin-2.dunlin-peers:7700"
            - {name: DUNLIN_KEY_FILE, value: /keys/cluster.key}
            - {name: SQLITE_TMPDIR, value: /data} # a purge needs room for a copy of the data file
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: types, mountPath: /types, readOnly: true}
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
            requests: {cpu: 500m, memory: 1Gi, ephemeral-storage: 100Mi} # the storage is for the log
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
      volumes:
        - name: types
          configMap: {name: dunlin-types}
        - name: keys
          secret: {secretName: dunlin-keys, defaultMode: 288} # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
