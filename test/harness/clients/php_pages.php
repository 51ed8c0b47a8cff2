<?php
// Renders pages until its input closes, with one Predis connection per page and no retries.
// Prints the number of completed pages and all errors as JSON.
require 'Predis/Autoloader.php';
Predis\Autoloader::register();
error_reporting(E_ALL & ~E_DEPRECATED);

[, $port, $pauseMs] = $argv;
[$pages, $errors] = [0, []];
stream_set_blocking(STDIN, false);
while (fgets(STDIN) !== false || !feof(STDIN)) {
    $redis = new Predis\Client(['host' => '127.0.0.1', 'port' => $port, 'database' => 1]);
    try {
        for ($query = 0; $query < 3; $query++) {
            $redis->get('options');
            usleep($pauseMs * 1000);
        }
        $redis->incr('pages');
        $pages++;
    } catch (Predis\PredisException $error) {
        $errors[] = $error->getMessage();
        usleep($pauseMs * 1000);
    }
    $redis->disconnect();
}
echo json_encode(['pages' => $pages, 'errors' => $errors]);
