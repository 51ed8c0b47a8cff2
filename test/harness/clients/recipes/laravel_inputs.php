<?php
// Gives one Laravel cache driver every kind of key, TTL, value and option, and prints the outcomes.
require __DIR__.'/laravel_app.php';

use Illuminate\Support\Carbon;
use Illuminate\Support\Str;

enum Plain { case Key; }
enum Numbered: int { case Key = 7; }

[, $client, $driver, $port] = $argv;
// Laravel turns warnings into exceptions.
set_error_handler(fn ($level, $message) => throw new ErrorException($message), E_ALL & ~E_DEPRECATED);
Carbon::setTestNow('2100-01-01');
$server = new Predis\Client(['host' => '127.0.0.1', 'port' => $port, 'database' => 1]);
$outcomes = [];

function observe(string $name, Closure $action, array $settings = [])
{
    global $client, $driver, $port, $server, $outcomes;
    $server->flushdb();
    $events = [];
    try {
        $cache = makeCache($client, $driver, $port, ...$settings);
        $cache->getEventDispatcher()?->listen('Illuminate\Cache\*', function ($event) use (&$events) {
            $events[] = $event;
        });
        $result = rawurlencode(serialize($action($cache)));
    } catch (Throwable $error) {
        $outcomes[$name] = ['error' => $error->getMessage()];
        return;
    }
    $stored = [];
    foreach ($server->keys('*') as $key) {
        $stored[rawurlencode($key)] = [rawurlencode($server->get($key)), (int) round($server->ttl($key) / 100)];
    }
    $outcomes[$name] = ['result' => $result, 'stored' => (object) $stored, 'events' => $events];
}

function fill(string $name, $key = 'k', $ttl = 600, $value = 'v', array $settings = [])
{
    global $client, $driver, $port, $server, $outcomes;
    observe($name, fn ($cache) => array_map(fn ($each) => $cache->remember($key, $ttl, fn () => $each), [$value, 'again']), $settings);
    if ((array) ($outcomes[$name]['stored'] ?? [])) {
        $server->flushdb();
        makeCache($client, $driver, $port, ...$settings)->remember($key, $ttl, fn () => tap($value, fn () => $server->flushdb()));
        $outcomes[$name]['isStale'] = $server->dbsize() > 0;
    }
}

$keys = [
    'empty' => '', 'binary' => "é *\xff", 'digits' => '07', 'int' => 7, 'float' => 1.5, 'null' => null, 'true' => true,
    'false' => false, 'Stringable' => Str::of('k'), 'enum' => Plain::Key, 'backed enum' => Numbered::Key, 'array' => ['a', 'b'],
];
foreach ($keys as $name => $key) {
    fill("remember $name", key: $key);
    observe("sear $name", fn ($cache) => $cache->sear($key, fn () => 'v'));
    observe("put $name", fn ($cache) => $cache->put($key, 'v', 600));
    observe("forever $name", fn ($cache) => $cache->forever($key, 'v'));
    observe("add $name", fn ($cache) => $cache->add($key, 'v'));
}
$ttls = [
    'null' => null, 'zero' => 0, 'negative' => -1, 'fraction' => 0.5, 'float' => 600.5, 'string' => '600', 'largest' => PHP_INT_MAX,
    'interval' => new DateInterval('PT10M'), 'date' => Carbon::now()->addMinutes(10), 'past' => new DateTimeImmutable('2000-01-01'),
    'closure' => fn () => 600, 'closure of the value' => fn ($value) => strlen($value) * 600, 'closure for null' => fn () => null,
];
foreach ($ttls as $name => $ttl) fill("TTL $name", ttl: $ttl);
foreach ([null, false, 0, -7, 0.1 + 0.2, 1e100, INF, '', '1e3', ' 7', "\xff", ['a' => [1]], new ArrayObject([1])] as $at => $value) {
    fill("value $at", value: $value);
}
$settings = [
    'no store prefix' => ['store' => ['prefix' => '']],
    'no client prefix' => ['options' => ['prefix' => null]],
    'connection' => ['store' => ['connection' => 'other', 'lock_connection' => 'default']],
    'no dispatcher' => ['hasEvents' => false],
];
if ($client !== 'predis') {
    $settings['JSON'] = ['options' => ['serializer' => Redis::SERIALIZER_JSON]];
    $settings['compression'] = ['options' => ['compression' => Redis::COMPRESSION_LZF]];
}
foreach ($settings as $name => $each) fill($name, value: str_repeat('v', 100), settings: $each);
observe('putMany', fn ($cache) => $cache->putMany(['a' => 1, 7 => 2], 600));
observe('lock', fn ($cache) => $cache->lock('k', 600, 'owner')->get());
observe('nested', fn ($cache) => $cache->remember('k', 600, fn () => $cache->remember('inner', 600, fn () => 'v')));
echo json_encode($outcomes, JSON_INVALID_UTF8_SUBSTITUTE);
