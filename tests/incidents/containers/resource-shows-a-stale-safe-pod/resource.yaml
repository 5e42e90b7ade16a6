apiVersion: k8s.mariadb.com/v1alpha1
kind: MariaDB
metadata:
  creationTimestamp: "2026-11-01T08:00:00Z"
  name: shop
  namespace: prod
spec:
  galera:
    enabled: true
  myCnf: |
    [mariadb]
    wsrep_sst_auth=backup:hunter2
  replicas: 3
status:
  conditions:
  - lastTransitionTime: "2026-11-12T02:00:33Z"
    message: Galera not ready
    status: "False"
    type: GaleraReady
  galeraRecovery:
    recovered:
      shop-1:
        seqno: 7466
        uuid: 5a1c7e20-b7d1-11f1-9a40-0b05aa4fd001
      shop-2:
        seqno: 7460
        uuid: 5a1c7e20-b7d1-11f1-9a40-0b05aa4fd001
    state:
      shop-0:
        safeToBootstrap: true
        seqno: 7410
        uuid: 5a1c7e20-b7d1-11f1-9a40-0b05aa4fd001
        version: "2.1"
      shop-1:
        safeToBootstrap: false
        seqno: -1
        uuid: 5a1c7e20-b7d1-11f1-9a40-0b05aa4fd001
        version: "2.1"
      shop-2:
        safeToBootstrap: false
        seqno: -1
        uuid: 5a1c7e20-b7d1-11f1-9a40-0b05aa4fd001
        version: "2.1"
