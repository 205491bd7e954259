# The compose cluster's HAProxy. It is no member of the cluster, so the coordinators do not list it.
- targets: ["balancer:8405"]
  labels: {server: balancer}
