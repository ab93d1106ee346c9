apiVersion: v2
name: konsul
description: A service registry, health checker and key-value store that stays consistent and available
type: application
version: 0.4.0
appVersion: 0.4.0
