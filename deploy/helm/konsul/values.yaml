# Number of servers: 1, 3, 5 or 7. Before you lower it, run `konsul leave` in each pod that will be removed, or enable scaleDown.
replicas: 3

# When `helm upgrade` or `helm rollback` lowers replicas, a job first makes the surplus servers leave the cluster.
scaleDown:
  enabled: false
  # Secret with a `cluster:admin` token. Required with acl.enabled.
  tokenSecret: { name: "", key: token }

safetyChecks:
  # Refuses an upgrade that would lose the quorum or registrations, and runs a job before every rollback and Argo CD sync. Turn it off if
  # you lack the rights for that, or if the job's pod cannot complete. With scaleDown.enabled, the job remains.
  enabled: true
# Overrides the safety checks for one revision. Their message names the number.
allowUnsafeRevision: 0

# For a parent chart's `condition: konsul.enabled`. The chart itself does not read it.
enabled: true
# Name of the resources. If empty, the release's name. It cannot change later, because the volumes are named after it.
fullnameOverride: ""
# DNS domain of the Kubernetes cluster, for the names in automatic certificates.
clusterDomain: cluster.local

image:
  # The published chart sets it. In a clone, it is required: your image from deploy/Dockerfile.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

init:
  # Secret with server.yaml and client.yaml of `konsul init`, and its CA as ca.crt. A new release then has mutual TLS and HTTPS with
  # automatic certificates. It replaces joinToken, tls.peers, acl.initialTokenSecret, agents.joinTokenSecret and agents.tlsSecret.
  secret: ""
  # Names and addresses for the servers' certificates besides those of the pods and Services, such as a load balancer's.
  names: []

# Secret with the join token, which authenticates servers to each other. If empty, the chart creates one from joinToken.value, or with a
# random token. Argo CD and other tools that only render the chart would generate a new token each time, so they need existingSecret.
joinToken:
  existingSecret: ""
  key: token
  value: ""

# Each TLS secret has ca.crt, tls.crt and tls.key. Renewed certificates are reloaded without a restart.
tls:
  # Mutual TLS between agents. The certificate must be valid for every pod's name under the peer Service.
  peers:
    enabled: false
    secret: ""
  # HTTPS for the servers' APIs. The certificate must also be valid for every pod's name under the peer Service, which the CLI in a pod uses.
  api:
    enabled: false
    secret: ""
    # Clients must present a certificate signed by the CA in ca.crt. Probes present tls.crt, so it must allow client authentication.
    # They then run a command in the pod every few seconds, which needs 100 MiB of additional memory.
    requireClientCertificate: false

acl:
  # Enables ACLs. Disable them only if all pods that can reach the Service are trusted, and then set insecure.
  enabled: true
  # Secret with the bootstrap token. If empty, run `konsul acl bootstrap` in a server's pod.
  initialTokenSecret: { name: "", key: token }
insecure: false

# How a follower handles a write: forward it to the leader, or redirect the client.
followerWrites: forward

checks:
  # Networks that the health checks of servers and client agents may connect to, such as [10.0.0.0/8]. If empty, servers reject HTTP and
  # TCP checks.
  allow: []

dns:
  # Creates the Service NAME-dns, with the servers' DNS on port 53, UDP and TCP, and NAME-dns-ready, which has only the ready servers.
  # With ACLs and without init.secret, also set KONSUL_DNS_PERMISSIONS to all or anonymous, in extraEnvironment or settingsConfigMap.
  enabled: false
  # A fixed address for NAME-dns, for a forward rule in CoreDNS. If empty, Kubernetes assigns one.
  clusterIP: ""
  # The same for NAME-dns-ready.
  readyClusterIP: ""

etcd:
  # Serves etcd's API on port 2379 of the servers, and creates the Service NAME-etcd, which also has the HTTP port 8888.
  enabled: false

# Any other setting of the servers, and other environment variables, such as HTTPS_PROXY.
extraEnvironment: {}
#  KONSUL_SERVICE_TTL: 30s
# Your own ConfigMap with environment variables for the servers. The chart's settings and extraEnvironment override it. After you edit it,
# run `kubectl rollout restart`.
settingsConfigMap: ""

service:
  # Type of the HTTP API's Service: ClusterIP, LoadBalancer or NodePort. If empty, ClusterIP, and an upgrade stops if the Service has another type.
  type: ""
  port: 8888
  annotations: {}

persistence:
  # Size of each server's volume. An upgrade alone cannot change it: see "Grow the volumes" in docs/reference/kubernetes.md.
  size: 10Gi
  # Defaults to the cluster's default class. The storage must honour fsync.
  storageClass: ""

# Resource requests of a server. 512Mi covers a state of about 85 MiB; in production, request as much memory as the limit.
resources:
  requests: { cpu: 250m, memory: 512Mi }
  # The state's size limit is derived from the memory limit, so the API rejects writes before the pod runs out of memory.
  limits: { memory: 2Gi }

# Must exceed the agent's shutdown timeout plus the 5 s in which Services stop routing to the pod.
terminationGracePeriodSeconds: 30

# RollingUpdate replaces one pod at a time, each after the previous one is ready. OnDelete updates a pod only when it is deleted, so that
# konsul-rolling-upgrade can upgrade the leader last.
updateStrategy: RollingUpdate

# A started server counts as ready only after this time. It must be at least half as long as the cluster's DNS caches a pod's old address,
# or a rollout could stop a server before the others reach each other. With one server, 0 shortens a restart.
readinessDelaySeconds: 15

livenessProbe:
  # Also restarts a server whose Raft has not loaded its state after five minutes. One that waits to form a cluster or to resync stays live.
  requireRaft: false

podDisruptionBudget:
  enabled: true

# Two servers on one node: required forbids it, preferred avoids it, none allows it.
antiAffinity: preferred
# Spreads the pods over zones, and tells autopilot each pod's zone. Needs Kubernetes 1.35, which labels pods with their zone.
zones:
  enabled: false
# Affinity of the servers. It is merged with the rule of antiAffinity, and replaces a list of the same name.
affinity: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
podAnnotations: {}
podLabels: {}
# Security context of all pods. On OpenShift, set the three IDs to null.
podSecurityContext: { runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, seccompProfile: { type: RuntimeDefault } }
# Security context of Konsul's containers.
securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
# Additional volumes of the server pods.
extraVolumes: []
extraVolumeMounts: []
extraContainers: []

jobs:
  # Resources of the short-lived pods: the hook before a rollback or scale-down, the backup CronJob and `helm test`.
  resources: { requests: { cpu: 50m, memory: 128Mi }, limits: { cpu: "1", memory: 512Mi } }
  podAnnotations: {}
  podLabels: {}

# Runs a client agent on every node. Pods reach its HTTP API and DNS at status.hostIP.
agents:
  enabled: false
  # Secret with a join token that admits only client agents. The servers also read it.
  joinTokenSecret: { name: "", key: token }
  # TLS secret for connections to the servers, from `konsul tls cert create --agent`. Required with tls.peers.
  tlsSecret: ""
  # TLS secret that turns on HTTPS for the client agents' API. The certificate must be valid for 127.0.0.1 and for the name that
  # applications verify. Required with tls.api.requireClientCertificate, which then also applies to client agents.
  apiTlsSecret: ""
  # Directory on each node below which the agent keeps its identity and services, such as /var/lib/konsul-agent. It adds a hostPath volume
  # and an init container that runs as root. Without one, a new join token deregisters the agent's services, and a new pod runs checks without
  # their headers and bodies. If null, an upgrade keeps the directory of the running agents. If empty, they have none.
  dataDirectory: null
  # Host port of a client agent's HTTP API.
  httpPort: 8500
  # Host port of a client agent's DNS. Delete the DaemonSet before you change it: an upgrade would move only the UDP port.
  dnsPort: 8600
  # Any other setting of the client agents, and other environment variables.
  extraEnvironment: {}
  #  KONSUL_LOG_LEVEL: debug
  resources:
    # Resource requests of a client agent. They suffice for 20,000 service instances in the catalog.
    requests: { cpu: 20m, memory: 192Mi }
  affinity: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}
  podLabels: {}

# Admits only this release's pods to the peer port, and closes the DNS and etcd ports unless they are enabled.
networkPolicy:
  enabled: false

backup:
  continuous:
    # Turns on continuous backup, to s3://BUCKET/PREFIX, or to file:///DIRECTORY on one of extraVolumes that all servers share.
    # Leave it empty if init.secret is from `konsul init --backup`.
    url: ""
    # Secret with the file of `konsul backup keygen`. Required with url. Keep a copy outside of the Kubernetes cluster.
    keySecret: { name: "", key: backup.key }
    # How far back a restore can go, such as 30d. If empty, 7d.
    keep: ""
    # Servers that all start with empty volumes restore the latest backup before they serve requests.
    restoreOnBootstrap: true
    s3:
      # URL of an S3-compatible service. If empty, AWS.
      endpoint: ""
      # Region of the bucket.
      region: ""
      # Secret with a file that has aws_access_key_id and aws_secret_access_key. A changed file needs no restart.
      credentialsSecret: { name: "", key: credentials }
      # Existing service account of the servers, with an AWS role (IRSA or EKS Pod Identity), in place of credentialsSecret.
      serviceAccountName: ""
      # Secret with the CA of the endpoint, if that is a private one.
      caSecret: { name: "", key: ca.crt }
      # Encryption that each upload requests, for a bucket whose policy requires it: aes256, aws:kms or aws:kms:dsse.
      serverSideEncryption: ""
      # ID, ARN or alias of the key for aws:kms and aws:kms:dsse. If empty, the service's default key.
      kmsKeyId: ""
  # Creates a CronJob that saves an unencrypted backup file to a volume, and deletes the oldest ones. Continuous backup does not need it.
  enabled: false
  # When the CronJob runs. Each run stops the previous one if that has not finished.
  schedule: "17 3 * * *"
  # PersistentVolumeClaim for the CronJob's files.
  claim: ""
  keep: 14
  # Secret with a `cluster:backup` token for the CronJob. Required with acl.enabled.
  tokenSecret: { name: "", key: token }

# Creates a ServiceMonitor of the servers for the Prometheus operator.
serviceMonitor:
  enabled: false
  # Labels of the ServiceMonitor and the PodMonitor. By default, kube-prometheus-stack selects only those whose label `release` is the name of its own release.
  labels: {}
  interval: 15s
  # Secret with a `cluster:read` token. With acl.enabled, Prometheus needs it unless the anonymous token has that permission.
  tokenSecret: { name: "", key: token }
# With agents.enabled, also scrapes the client agents, with the settings of serviceMonitor. Every node then receives its token, in clear text
# unless agents.apiTlsSecret is set.
podMonitor:
  enabled: false
prometheusRule:
  enabled: false
  # Labels of the PrometheusRule. kube-prometheus-stack needs the same as in serviceMonitor.labels.
  labels: {}
