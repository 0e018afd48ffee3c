apiVersion: v2
name: etcd
description: An etcd v3 cluster that bootstraps, grows and replaces lost members without an operator
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
keywords: [etcd, key-value, raft]
