# Three nodes that discover each other through DNS. See docs/operations/kubernetes.md.
# 1. Run docker build -t presence-tracker:0.15.0 . and push the image to a registry that your cluster can reach.
# 2. kubectl create secret generic presence --from-literal=api-key="$(openssl rand -base64 32)" --from-literal=token="$(openssl rand -base64 32)"
# 3. kubectl apply -f packaging/kubernetes.yaml
apiVersion: v1
kind: Service
metadata: { name: presence-nodes }
spec:
  # A headless service for node discovery. It includes pods that are not ready, so that pods that start together find each other.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: presence }
  ports: [{ name: node, port: 4053 }]
---
apiVersion: v1
kind: Service
metadata: { name: presence }
spec:
  selector: { app: presence }
  ports: [{ name: http, port: 80, targetPort: 5000 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: presence }
spec:
  # Remove this line if you use an autoscaler. Otherwise each apply resets the replica count.
  replicas: 3
  selector: { matchLabels: { app: presence } }
  serviceName: presence-nodes
  # The pods start together. An update still replaces one at a time, and continues only when the new pod has synchronized.
  podManagementPolicy: Parallel
  # Each pod's SQLite store keeps the bans and last-seen times, even if all pods are deleted.
  # A pod that returned months after a scale-down would bring back outdated ones, so a scale-down deletes its volume.
  # To stop all pods and keep their stores, delete the StatefulSet. Do not scale it to 0.
  persistentVolumeClaimRetentionPolicy: { whenScaled: Delete, whenDeleted: Retain }
  volumeClaimTemplates:
    - metadata: { name: state }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  template:
    metadata: { labels: { app: presence } }
    spec:
      # Spread the pods across machines where possible.
      topologySpreadConstraints:
        - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: { app: presence } } }
      # With the container's securityContext, this meets the "restricted" Pod Security Standard. 1654 is the user of the .NET images.
      securityContext: { runAsNonRoot: true, runAsUser: 1654, runAsGroup: 1654, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
      # 5 s for preStop, and 35 s for the node to move its clients and leases to other pods and exit. See docs/reference/shutdown.md.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      volumes: [{ name: tmp, emptyDir: {} }]
      containers:
        - name: presence
          # Add your registry name. Use a new tag for each release, or an upgrade keeps running the old image.
          image: presence-tracker:0.15.0
          imagePullPolicy: IfNotPresent
          ports: [{ name: http, containerPort: 5000 }, { name: node, containerPort: 4053 }]
          # A starting point; see docs/operations/scaling.md. There is no CPU limit, because throttling delays heartbeats.
          resources:
            requests: { cpu: 500m, memory: 512Mi }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          # The .NET runtime creates its diagnostics socket in /tmp. The default store is in /var/lib/presence.
          volumeMounts: [{ name: tmp, mountPath: /tmp }, { name: state, mountPath: /var/lib/presence }]
          env:
            - { name: PRESENCE_NODE_PUBLIC_HOST, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            # If a new pod cannot find or reach the others, the rollout stalls instead of replacing them.
            - { name: PRESENCE_DISCOVERY_DNS, value: "presence-nodes:4053" }
            - { name: PRESENCE_HUB_DRAIN_TIMEOUT, value: 20s }
            - { name: PRESENCE_API_KEY, valueFrom: { secretKeyRef: { name: presence, key: api-key } } }
            - { name: PRESENCE_TOKEN, valueFrom: { secretKeyRef: { name: presence, key: token } } }
            # To use PostgreSQL instead of SQLite, add a store key with its URL.
            - { name: PRESENCE_STORE, valueFrom: { secretKeyRef: { name: presence, key: store, optional: true } } }
            # The Secret has these keys only during a rotation. See docs/operations/secret-rotation.md.
            - { name: PRESENCE_PREVIOUS_API_KEY, valueFrom: { secretKeyRef: { name: presence, key: previous-api-key, optional: true } } }
            - { name: PRESENCE_PREVIOUS_TOKEN, valueFrom: { secretKeyRef: { name: presence, key: previous-token, optional: true } } }
            # Add a jwt-secret key to the Secret to let browsers connect with user tokens. See docs/guides/any-backend.md.
            - { name: PRESENCE_JWT_SECRET, valueFrom: { secretKeyRef: { name: presence, key: jwt-secret, optional: true } } }
            # Uncomment if your pages have another origin than this service. Otherwise browsers receive 403.
            #- { name: PRESENCE_ALLOWED_ORIGINS, value: "https://chat.example" }
          readinessProbe:
            # By default a probe sends the pod's IP address as the host. If you set AllowedHosts, include localhost for both probes.
            httpGet: { path: /health/ready, port: http, httpHeaders: [{ name: Host, value: localhost }] }
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /health/live, port: http, httpHeaders: [{ name: Host, value: localhost }] }
            # Generous limits, so that a node is not killed for being short of CPU when many clients reconnect at once.
            timeoutSeconds: 5
            failureThreshold: 6
          # Gives the service time to stop routing to this pod before the pod drains its connections.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
---
# Evict only one pod at a time when machines are drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: presence }
spec:
  maxUnavailable: 1
  # By default, pods that wait for peers would block the drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: { matchLabels: { app: presence } }
