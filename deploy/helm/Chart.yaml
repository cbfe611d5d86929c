apiVersion: v2
name: orleanskv
description: A linearizable key-value store. Its keys are Orleans grains.
type: application
version: 2.0.0
kubeVersion: ">= 1.30.0-0"
