apiVersion: v2
name: tgcache
description: A linearizable, replicated cache that speaks the Redis protocol
version: 0.15.0
appVersion: 0.15.0
