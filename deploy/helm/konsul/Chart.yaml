apiVersion: v2
name: konsul
description: A key-value store with service discovery and health checks, replicated with Raft
type: application
version: 2.2.0
appVersion: 2.2.0
