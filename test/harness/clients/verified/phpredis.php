<?php
[$host, $password, $mode] = ['tls://'.getenv('HOST'), getenv('PASSWORD'), getenv('MODE')];
$context = ['cafile' => getenv('CA_FILE')];
if ($mode === 'cluster') {
    $client = new RedisCluster(null, ["$host:7001"], 5, 5, false, $password, $context);
} else {
    $port = 7001;
    if ($mode === 'sentinel') {
        // Before phpredis 6, RedisSentinel takes no context, so it needs the setting openssl.cafile.
        $sentinel = new RedisSentinel($host, $port, 5, null, 0, 5, $password);
        [$master, $port] = $sentinel->getMasterAddrByName('tgcache');
        $host = "tls://$master";
    }
    $client = new Redis;
    $client->connect($host, (int) $port, 5, null, 0, 5, ['auth' => $password, 'stream' => $context]);
}
echo $client->incr('count'), "\n";
