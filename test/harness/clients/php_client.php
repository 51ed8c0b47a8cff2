<?php
/**
 * What PHP applications do with Redis, driven by a test: one JSON array a line in, one JSON object
 * a line out. Arguments: the mode (session, limiter, tags, each, cluster) and the addresses of
 * nodes.
 */
[, $mode, $address] = $argv;
[$host, $port] = explode(':', $address);

/** Adds one to what the session holds, as a request would. */
function sessionStep(string $name): string
{
    session_id($name);
    try {
        session_start();
        $_SESSION['count'] = ($_SESSION['count'] ?? 0) + 1;
        $count = $_SESSION['count'];
        // Without a lock another request would read the same count now.
        usleep(1000);
        session_write_close();
        return (string) $count;
    } finally {
        if (session_status() === PHP_SESSION_ACTIVE) session_abort();
        $_SESSION = [];
    }
}

/** Laravel's connections, over phpredis. */
function laravelRedis(string $host, string $port): Illuminate\Redis\RedisManager
{
    require_once 'Illuminate/Cache/autoload.php';
    require_once 'Illuminate/Redis/autoload.php';
    $servers = ['default' => ['host' => $host, 'port' => (int) $port]];
    return new Illuminate\Redis\RedisManager(null, 'phpredis', $servers);
}

function laravelCache(Illuminate\Redis\RedisManager $redis): Illuminate\Cache\Repository
{
    return new Illuminate\Cache\Repository(new Illuminate\Cache\RedisStore($redis));
}

/** Values with a tag: put TAG KEY VALUE, get TAG KEY, flush TAG. */
function tagsStep(string $host, string $port): Closure
{
    $redis = laravelRedis($host, $port);
    $cache = laravelCache($redis);
    return function (string $name, string $tag, string ...$words) use ($cache, $redis): string {
        try {
            $client = $redis->connection()->client();
            $client->clearLastError();
            $tagged = $cache->tags([$tag]);
            $reply = $name === 'put' ? $tagged->put(...$words, ttl: 600) : $tagged->$name(...$words);
            return answerOf($client, $reply);
        } catch (RedisException $error) {
            $redis->purge('default');
            throw $error;
        }
    };
}

/** Laravel's limiter. */
function limiterStep(string $host, string $port): Closure
{
    $redis = laravelRedis($host, $port);
    $limiter = new Illuminate\Cache\RateLimiter(laravelCache($redis));
    return function (string $name, string $points) use ($limiter, $redis): string {
        try {
            return $limiter->attempt($name, (int) $points, fn () => true, 600) ? 'in' : 'out';
        } catch (RedisException $error) {
            $redis->purge('default');
            throw $error;
        }
    };
}

/** With a connection of its own for each command, as PHP-FPM and cron jobs have it. */
function eachStep(string $host, string $port): Closure
{
    return function (string $name, string ...$words) use ($host, $port): string {
        $redis = new Redis;
        $redis->connect($host, (int) $port);
        return answerOf($redis, $redis->$name(...$words));
    };
}

/** One object that lives long, with the map of the cluster in it. */
function clusterStep(array $addresses): Closure
{
    $redis = new RedisCluster(null, $addresses);
    return fn (string $name, string ...$words): string =>
        answerOf($redis, $redis->$name(...$words));
}

/** An error reply is only told by getLastError(). */
function answerOf(Redis|RedisCluster $redis, mixed $reply): string
{
    $error = $redis->getLastError();
    $redis->clearLastError();
    if ($error !== null) throw new RedisException($error);
    return (string) $reply;
}

// What PHP only warns of is a failed request here.
set_error_handler(function (int $_kind, string $text) {
    throw new RuntimeException($text);
}, E_WARNING | E_NOTICE);

if ($mode === 'session') {
    ini_set('session.save_handler', 'redis');
    ini_set('session.save_path', "tcp://$address");
    ini_set('session.use_cookies', '0');
    ini_set('session.cache_limiter', '');
    ini_set('redis.session.locking_enabled', '1');
    ini_set('redis.session.lock_expire', '10');
    ini_set('redis.session.lock_retries', '-1');
    ini_set('redis.session.lock_wait_time', '2000');
    $step = sessionStep(...);
} else {
    $step = match ($mode) {
        'limiter' => limiterStep($host, $port),
        'tags' => tagsStep($host, $port),
        'each' => eachStep($host, $port),
        'cluster' => clusterStep(array_slice($argv, 2)),
    };
}

while (($line = fgets(STDIN)) !== false) {
    try {
        $answer = ['reply' => $step(...json_decode($line))];
    } catch (Throwable $error) {
        $answer = ['error' => get_class($error) . ': ' . $error->getMessage()];
    }
    echo json_encode($answer), "\n";
}
