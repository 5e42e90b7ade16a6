# A plain StatefulSet without an operator. lab.sh adds the arguments, scales it up and allows rollouts.
apiVersion: v1
kind: Service
metadata: {name: mariadb}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app.kubernetes.io/name: mariadb}, ports: [{port: 3306}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mariadb}
spec:
  serviceName: mariadb
  replicas: 0
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {app.kubernetes.io/name: mariadb}}
  template:
    metadata: {labels: {app.kubernetes.io/name: mariadb}}
    spec:
      enableServiceLinks: false
      containers:
        - name: mariadb
          image: lab.test/mariadb:1
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: MARIADB_ROOT_PASSWORD, value: secret}
          readinessProbe:
            exec:
              command: [sh, -c, 'MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb -uroot -e "SHOW STATUS LIKE ''wsrep_local_state_comment''" | grep Synced']
            periodSeconds: 5
            timeoutSeconds: 10
          volumeMounts: [{name: storage, mountPath: /var/lib/mysql}, {name: config, mountPath: /etc/mysql/conf.d}]
      volumes: [{name: config, configMap: {name: mariadb}}]
  volumeClaimTemplates:
    - {metadata: {name: storage}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
