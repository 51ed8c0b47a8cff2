<?php
// Runs the races of recipes.test.ts on one Laravel cache driver, and prints the outcomes.
require __DIR__.'/laravel_app.php';

function check($actual, $expected)
{
    if ($actual !== $expected) throw new Exception(var_export(compact('actual', 'expected'), true));
}

$cache = makeCache(...array_slice($argv, 1));
$other = makeCache(...array_slice($argv, 1));
$race = function ($invalidate, $isForever = false) use ($cache) {
    $cache->flush();
    $slowLoad = fn () => tap('old', $invalidate);
    check($isForever ? $cache->sear('user:7', $slowLoad) : $cache->remember('user:7', 60, $slowLoad), 'old');
    return $cache->remember('user:7', 60, fn () => 'new');
};
$races = [
    'delete' => $race(fn () => $other->forget('user:7')),
    'forever' => $race(fn () => $other->forget('user:7'), true),
    'write' => $race(fn () => $other->put('user:7', 'new')),
    'clear' => $race(fn () => $other->flush()),
    'nested' => $race(fn () => [$other->forget('user:7'), $cache->remember('inner', 60, fn () => 1)]),
];
if (method_exists($cache, 'rememberWithWarmth')) {
    $cache->flush();
    check($cache->rememberWithWarmth('user:7', 60, fn () => tap('old', fn () => $other->forget('user:7'))), ['old', false]);
    $races['warmth'] = $cache->rememberWithWarmth('user:7', 60, fn () => 'new')[0];
    check($cache->rememberWithWarmth('user:7', 60, fn () => 'missing'), [$races['warmth'], true]);
}
if (method_exists($other->getStore(), 'fence')) $races['pattern'] = $race(fn () => $other->fence('user:'));

// Everything else must work the same on both drivers.
check($race(fn () => $other->forget('user:8')), 'old');
$written = new ArrayObject;
$cache->getEventDispatcher()->listen(fn (Illuminate\Cache\Events\KeyWritten $event) => $written->append($event->key));
foreach ([false, '12', 'é', "\xff", ['a' => [1]]] as $at => $value) {
    check($cache->remember("k$at", new DateInterval('PT60S'), fn () => $value), $value);
    check($other->remember("k$at", 60, fn () => 'missing'), $value);
}
check(count($written), 5);
$ttl = fn ($key) => $cache->connection()->ttl($cache->getPrefix().$key);
check($ttl('k0') > 0 && $ttl('k0') <= 60, true);
check([$cache->rememberForever('forever', fn () => 1), $ttl('forever')], [1, -1]);
check([$cache->remember('never', 0, fn () => 1), $cache->has('never')], [1, false]);
$cache->tags('users')->remember('tagged', 60, fn () => 'a');
check($other->tags('users')->get('tagged'), 'a');
check($cache->get('pair'), null);
$other->forget('pair');
$cache->put('pair', 'a', 60);
check($cache->get('pair'), 'a');

// The README's way around the guard stores a fill of any age, and the guarded driver reads it.
$unguarded = makeCache($argv[1], 'redis', $argv[3]);
$unguarded->remember('report', 60, fn () => tap('slow', fn () => $other->flush()));
check($cache->get('report'), 'slow');
echo json_encode($races);
