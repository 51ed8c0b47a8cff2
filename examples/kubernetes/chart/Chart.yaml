apiVersion: v2
name: tgcache
description: A linearizable, replicated cache that speaks the Redis protocol
version: 0.16.0
appVersion: 0.16.0
