apiVersion: v2
name: mariadb-galera
description: A test chart with the labels, the bootstrap values and the liveness probe that Bitnami's chart documents.
version: 1.0.0
