apiVersion: v2
name: ringleader
description: A self-hosted, replicated database that speaks the DynamoDB API
type: application
version: 0.14.0
appVersion: 0.14.0
kubeVersion: ">=1.25.0-0"
