# Ships the logs of all containers to the nodes of kubernetes.yaml, each to the topic logs.CONTAINER.
# Fill in the image and the token, then: kubectl apply -f logs-daemonset.yaml
#
# The namespace must allow hostPath volumes, which the Pod Security level "baseline" does not.

apiVersion: v1
kind: Secret
metadata:
  name: sekali-logs
stringData:
  # CLIENTS_FILE=clients.json npx sekali client add logs --publish 'logs,logs.*' --read 'logs,logs.*'
  token: ''
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sekali-logs
spec:
  selector:
    matchLabels: { app: sekali-logs }
  template:
    metadata:
      labels: { app: sekali-logs }
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      nodeSelector: { kubernetes.io/os: linux }
      tolerations: [{ operator: Exists }]
      securityContext:
        # Root owns the logs and the folder of the state, so it needs no capability for them.
        runAsUser: 0
        runAsGroup: 0
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: sekali-logs
          image: registry.example.com/sekali:0.9.0
          command: [sekali, ship]
          args: ['/var/log/pods/*/*/*.log', --source, '$(NODE_NAME)']
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - { name: SEKALI_NODES, value: 'http://sekali:8001' }
            - name: SEKALI_TOKEN
              valueFrom: { secretKeyRef: { name: sekali-logs, key: token } }
            - { name: XDG_STATE_HOME, value: /state }
          resources:
            requests: { cpu: 50m, memory: 150Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: logs, mountPath: /var/log/pods, readOnly: true }
            - { name: state, mountPath: /state }
      volumes:
        # With Docker as the runtime, these files are links: mount /var/lib/docker/containers, too.
        - name: logs
          hostPath: { path: /var/log/pods, type: Directory }
        # Outlives the pod, so that the next one goes on where this one has stopped.
        - name: state
          hostPath: { path: /var/lib/sekali-logs, type: DirectoryOrCreate }
