# Three nodes on Kubernetes. Fill in the image and the secret, then: kubectl apply -f kubernetes.yaml
#
# The pods of a new cluster run, but are not ready until you found it, once:
#   kubectl exec sekali-0 -- env SEKALI_TOKEN="$SEKALI_TOKEN" sekali found --nodes http://127.0.0.1:8001
#
# Clients use http://sekali:8001. docs/operations/deployment.md, "With Kubernetes", has the rest.

apiVersion: v1
kind: Secret
metadata:
  name: sekali
stringData:
  # openssl rand -hex 32
  cluster: ''
  # export SEKALI_TOKEN=$(CLIENTS_FILE=clients.json npx sekali client add operator --may operate)
  # CLIENTS_FILE=clients.json npx sekali client add NAME --publish 'orders.**'
  clients.json: |
    { "clients": [] }
---
# For clients: every node that is ready
apiVersion: v1
kind: Service
metadata:
  name: sekali
spec:
  selector: { app: sekali }
  ports: [{ name: clients, port: 8001 }]
---
# Gives each node a name of its own. The nodes need these names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: sekali-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: sekali }
  ports:
    - { name: clients, port: 8001 }
    - { name: peers, port: 9001 }
---
# A majority must run. While two pods are not ready, no running pod can be evicted: use `kubectl delete pod` for those two.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sekali
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: sekali }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sekali
spec:
  serviceName: sekali-nodes
  # PEERS names exactly these pods. To change them, see docs/operations/members.md.
  replicas: 3
  # No node is ready before the others run.
  podManagementPolicy: Parallel
  # A rolling update ignores the disruption budget, and would delete a pod while another is not ready.
  # So a change takes effect when you evict the pods: docs/operations/deployment.md, "With Kubernetes".
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: sekali }
  template:
    metadata:
      labels: { app: sekali }
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      # SHUTDOWN_DELAY_MS, and up to 10 seconds to hand over the leadership and finish requests.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: sekali }
      containers:
        - name: node
          image: registry.example.com/sekali:0.9.0
          env:
            - name: NODE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: PEERS
              value: sekali-0=http://sekali-0.sekali-nodes:9001,sekali-1=http://sekali-1.sekali-nodes:9001,sekali-2=http://sekali-2.sekali-nodes:9001
            - { name: ADVERTISE_URL, value: 'http://$(NODE_ID).sekali-nodes:8001' }
            # Endpoints are withdrawn while SIGTERM is sent, not before, so the node serves on.
            - { name: SHUTDOWN_DELAY_MS, value: '10000' }
            - { name: OPS_HOST, value: 0.0.0.0 }
            - { name: OPS_PORT, value: '9000' }
            - { name: CLUSTER_SECRET_FILE, value: /secret/cluster }
            - { name: CLIENTS_FILE, value: /secret/clients.json }
          ports:
            - { name: clients, containerPort: 8001 }
            - { name: peers, containerPort: 9001 }
            - { name: ops, containerPort: 9000 }
          # Clients cannot fill this port, and it is live during a restore or a conversion of any length.
          startupProbe:
            httpGet: { path: /livez, port: ops }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /livez, port: ops }
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready: a member that has caught up. The disruption budget counts only such pods.
          readinessProbe:
            httpGet: { path: /readyz, port: ops }
            periodSeconds: 2
          # The kubelet counts the store's cached files as used, and first evicts pods above their request.
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - name: secret
          secret: { secretName: sekali, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
