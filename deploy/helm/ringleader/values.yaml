# docs/operations/kubernetes.md explains these values.

image:
  # Required: where you pushed the image that deploy/docker/Dockerfile builds.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Both apply to the first installation. With 0, the cluster starts with one partition, and splits when it needs to.
# `ringctl cluster replicas` changes the replicas later.
partitions: 0
replicas: 3

# Values of the label topology.kubernetes.io/zone. Each zone gets its own StatefulSet of nodes.
zones: []

# Keeps two nodes, or two coordinators, off one machine. Turn it off only for a trial.
onePerMachine: true

# Coordinators serve gRPC on this port plus their ordinal. Nodes start 100 higher, with 100 ports for each zone.
# Give each release in one Kubernetes cluster its own range, for example 7000, 17000 and 27000.
grpcPortBase: 7000

clusterDomain: cluster.local

# The user and group of all processes. With 0 the platform assigns them, as OpenShift does.
userId: 7000

# Refuses an upgrade that would delete a member of the cluster, or that starts while a pod is not ready.
upgradeChecks: true

# Before a node stops, it waits until its partitions keep their quorum without it.
stopCheck:
  # After this time it stops all the same. 0 turns the check off.
  waitSeconds: 300
  # A secured cluster checks only if this names a Secret with the AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY of a user
  # who may call ringleader:DescribeCluster.
  credentialsSecret: ""

security:
  # TLS, access control and encryption at rest. Without them, anyone who reaches a pod controls the cluster.
  enabled: true
  # Names of existing Secrets, made from the output of `ringctl security init`.
  coordinatorSecret: ringleader-coordinator
  gatewaySecret: ringleader-gateway
  nodeSecret: ringleader-node
  clientSecret: ringleader-client
  masterKeysSecret: ringleader-master-keys

# Set either existingClaim or s3.location to turn backups on.
backup:
  # A ReadWriteMany PersistentVolumeClaim, which every coordinator mounts.
  existingClaim: ""
  s3:
    # s3://BUCKET/PREFIX
    location: ""
    endpoint: ""
    # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and optionally AWS_REGION. It is not needed
    # if coordinator.serviceAccountName or coordinator.env gives the coordinators a role.
    credentialsSecret: ""

webIdentity:
  # Lets pods of this Kubernetes cluster assume roles with their tokens. It is the `issuer` in the output of
  # `kubectl get --raw /.well-known/openid-configuration`, such as https://kubernetes.default.svc.cluster.local.
  kubernetesIssuer: ""

redis:
  # Serves the Redis protocol on port 6379 of the coordinators, the gateways and their Services.
  enabled: false

# The Services in front of the DynamoDB API and the Redis port: one for the coordinators, and one for the gateways.
service:
  type: ClusterIP
  annotations: {}

coordinator:
  count: 3
  storage:
    size: 10Gi
    className: ""
  resources:
    requests: {cpu: 500m, memory: 512Mi}
  # Further options of ring-coordinator, without their dashes, such as {dead-after-s: 600}. The delay lets
  # Services and load balancers drop a pod before it stops serving.
  options: {stop-delay-s: 15}
  # An existing ServiceAccount, such as one with an IAM role on EKS.
  serviceAccountName: ""
  # Further variables, volumes and mounts in the form of Kubernetes, such as for an issuer's keys or an AWS profile.
  env: []
  volumes: []
  volumeMounts: []
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

node:
  # The number of nodes in each zone, or in total without zones. Drain a node before you lower it.
  count: 3
  storage:
    size: 100Gi
    className: ""
  resources:
    requests: {cpu: "1", memory: 2Gi}
  # Further options of ring-node, without their dashes, such as {cache-bytes: 1073741824}.
  options: {}
  serviceAccountName: ""
  env: []
  volumes: []
  volumeMounts: []
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

gateway:
  # 0 creates no gateways. They need cluster version 7.
  count: 0
  # Replaces count by a HorizontalPodAutoscaler, which needs the metrics API and a request for processor time.
  autoscaling:
    enabled: false
    min: 2
    max: 10
    cpuPercent: 70
  resources:
    requests: {cpu: "1", memory: 512Mi}
  # Further options of ring-gateway, without their dashes.
  options: {gateway-threads: 2, stop-delay-s: 15}
  serviceAccountName: ""
  env: []
  volumes: []
  volumeMounts: []
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
