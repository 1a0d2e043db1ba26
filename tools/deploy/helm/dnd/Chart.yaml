apiVersion: v2
name: dnd
description: A leaderless, replicated key-value store
type: application
version: 0.1.0
kubeVersion: ">=1.27.0-0"
keywords: [database, key-value, dynamo]
