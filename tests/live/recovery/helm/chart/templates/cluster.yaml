apiVersion: v1
kind: ConfigMap
metadata: {name: mariadb}
data:
  galera.cnf: {{ .Values.mariadbConfiguration | quote }}
  entrypoint.sh: {{ .Files.Get "entrypoint.sh" | quote }}
---
apiVersion: v1
kind: Service
metadata: {name: mariadb}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app.kubernetes.io/name: mariadb-galera}, ports: [{port: 3306}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mariadb
  labels: &labels
    app.kubernetes.io/name: mariadb-galera
    app.kubernetes.io/instance: {{ .Release.Name }}
    app.kubernetes.io/managed-by: {{ .Release.Service }}
spec:
  serviceName: mariadb
  replicas: 3
  podManagementPolicy: {{ .Values.podManagementPolicy }}
  selector: {matchLabels: {app.kubernetes.io/name: mariadb-galera}}
  template:
    metadata: {labels: *labels}
    spec:
      enableServiceLinks: false
      containers:
        - name: mariadb-galera
          image: lab.test/mariadb:1
          command:
            - bash
            - -ec
            - |
              {{- with .Values.galera.bootstrap }}
              {{- if .forceBootstrap }}
              if [ "$HOSTNAME" = mariadb-{{ .bootstrapFromNode }} ]; then
                export MARIADB_GALERA_CLUSTER_BOOTSTRAP=yes
                export MARIADB_GALERA_FORCE_SAFETOBOOTSTRAP={{ ternary "yes" "no" .forceSafeToBootstrap }}
              fi
              {{- end }}
              {{- end }}
              exec bash /etc/mysql/conf.d/entrypoint.sh
          env:
            - {name: SERVICE, value: mariadb.{{ .Release.Namespace }}.svc.cluster.local}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: MARIADB_ROOT_PASSWORD, value: secret}
          # A server outside the primary component refuses this query.
          startupProbe: &probe
            exec: {command: [sh, -c, 'MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb -uroot -e "SELECT 1 FROM mysql.db LIMIT 1"']}
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 60
          readinessProbe: *probe
          livenessProbe: {<<: *probe, periodSeconds: 10, failureThreshold: 3}
          volumeMounts: [{name: data, mountPath: /bitnami/mariadb}, {name: config, mountPath: /etc/mysql/conf.d}]
      volumes: [{name: config, configMap: {name: mariadb}}]
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
