<?php
// Reads rows through the README's store for PostgreSQL, driven through process-client.ts.
require __DIR__.'/laravel_app.php';

$port = explode(':', $argv[2])[1];
preg_match_all("/^'rows' => (.*),$/m", file_get_contents(__DIR__.'/../../../../examples/laravel/README.md'), $found);
[$connection, $store] = array_map(fn ($code) => eval('return '.str_replace('7001', $port, $code).';'), $found[1]);
$rows = makeCache('phpredis', 'tgcache', $port, $store, connections: ['rows' => $connection]);
$sessions = makeCache('phpredis', 'tgcache', $port);

function read($rows, string $id): string
{
    $origin = 'hit';
    $price = $rows->remember("product:$id", 600, function () use ($id, &$origin) {
        $origin = 'miss';
        $words = [getenv('PSQL'), getenv('DATABASE_URL'), '-XAtc', "SELECT price FROM products WHERE id = $id"];
        return exec(implode(' ', array_map('escapeshellarg', $words)));
    });
    return "$price $origin";
}

while ($line = fgets(STDIN)) {
    $words = json_decode($line);
    echo json_encode(['reply' => match ($words[0]) {
        'log_in' => (string) $sessions->put('session', 'ada'),
        'read_session' => $sessions->get('session'),
        'store' => (string) ($rows->putMany(["product:$words[1]" => $words[2]], 600)
            && $rows->put("product:$words[1]", $words[2], 600) && $rows->forever("product:$words[1]", $words[2])),
        'read' => read($rows, $words[1]),
    }]), "\n";
}
