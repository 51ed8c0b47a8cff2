# Has the disk of the first node while no node runs, to restore a backup.
apiVersion: v1
kind: Pod
metadata:
  name: tgcache-restore
spec:
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
  containers:
    - name: restore
      image: tgcache:local
      imagePullPolicy: IfNotPresent
      command: [sleep, infinity]
      env:
        - { name: TGCACHE_ID, value: tgcache-0 }
        - { name: TGCACHE_PEER_ADVERTISE, value: "tgcache-0.tgcache-peers:17001" }
      volumeMounts:
        - { name: data, mountPath: /data }
  volumes:
    - name: data
      persistentVolumeClaim: { claimName: data-tgcache-0 }
