apiVersion: v2
name: busbw
description: Measures collectives of GPU clusters, and accepts their nodes
type: application
version: 1.13.0
appVersion: "0.15"
kubeVersion: ">=1.25.0-0"
