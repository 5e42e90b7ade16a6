# Follows the log beside each server; events are its output. Adapt the image, and the name of the volume and of the log.
# This restarts the pods. Where an operator owns them, put the container into its resource instead.
#
#   kubectl patch statefulset mariadb --patch-file sidecar.yaml
spec:
  template:
    metadata:
      annotations:
        # The server's container, for kubectl logs and exec.
        kubectl.kubernetes.io/default-container: mariadb
    spec:
      containers:
        - name: galera-rca
          image: REGISTRY/galera-rca:VERSION
          args: [follow, --format=ndjson, --state=/tmp/state.json, "--node=$(POD)=/var/lib/mysql/error.log"]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          volumeMounts:
            - { name: storage, mountPath: /var/lib/mysql, readOnly: true }
            - { name: galera-rca, mountPath: /tmp }
          resources:
            requests: { cpu: 10m, memory: 32Mi }
            limits: { memory: 128Mi }
          securityContext:
            # The server's user, who may read its log: 999 in MariaDB's image, 1001 in Percona's and Bitnami's.
            runAsUser: 999
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
            readOnlyRootFilesystem: true
      volumes:
        - { name: galera-rca, emptyDir: {} }
