from os import environ as env

import redis

options = {"password": env["PASSWORD"], "ssl": True, "ssl_ca_certs": env["CA_FILE"]}
if env["MODE"] == "sentinel":
    sentinel = redis.Sentinel([(env["HOST"], 7001)], sentinel_kwargs=options, **options)
    client = sentinel.master_for("tgcache")
else:
    kind = redis.RedisCluster if env["MODE"] == "cluster" else redis.Redis
    client = kind(host=env["HOST"], port=7001, **options)
print(client.incr("count"))
