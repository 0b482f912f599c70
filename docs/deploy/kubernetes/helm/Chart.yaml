apiVersion: v2
name: busbw
description: Measures collectives of GPU clusters, and accepts their nodes
type: application
version: 1.12.0
appVersion: "0.14"
kubeVersion: ">=1.25.0-0"
