apiVersion: v2
name: dnd
description: A leaderless, replicated key-value store
type: application
# A release sets both to the version of @dnd/server.
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.27.0-0"
keywords: [database, key-value, dynamo]
