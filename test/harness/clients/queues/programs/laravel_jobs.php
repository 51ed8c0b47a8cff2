<?php
/** Jobs of Laravel. Arguments: producer, or worker, which does what `artisan queue:work` does. */
require_once 'Illuminate/Queue/autoload.php';
require_once 'Illuminate/Redis/autoload.php';
require_once 'Illuminate/Events/autoload.php';

use Illuminate\Queue\Worker;
use Illuminate\Queue\WorkerOptions;

$dir = getenv('JOBS_DIR');
[$host, $port] = explode(':', getenv('JOBS_SERVER'));

class RunJob
{
    public function fire($job, array $data): void
    {
        global $dir;
        [$name] = $data;
        usleep(1000 * (int) getenv('JOBS_WORK_MS'));
        // Group 0 is that of the worker, with all its processes.
        if ($name === 'killing' && $this->isFirst($name)) posix_kill(0, SIGKILL);
        if (str_starts_with($name, 'failing') && $this->isFirst($name)) {
            throw new RuntimeException('the first attempt fails');
        }
        file_put_contents("$dir/done", "$name\n", FILE_APPEND);
        $job->delete();
    }

    private function isFirst(string $name): bool
    {
        // The mode x fails if the file exists.
        return @fopen(getenv('JOBS_DIR') . "/$name", 'x') !== false;
    }
}

final class Reports implements Illuminate\Contracts\Debug\ExceptionHandler
{
    public function report(Throwable $e) { fwrite(STDERR, get_class($e) . ": {$e->getMessage()}\n"); }
    public function shouldReport(Throwable $e) { return true; }
    public function render($request, Throwable $e) { throw $e; }
    public function renderForConsole($output, Throwable $e) { throw $e; }
}

$capsule = new Illuminate\Queue\Capsule\Manager;
$container = $capsule->getContainer();
$scheme = getenv('REDIS_SCHEME') === 'rediss' ? 'tls' : 'tcp';
$servers = ['default' => ['scheme' => $scheme, 'host' => $host, 'port' => (int) $port]];
$container->instance('redis', new Illuminate\Redis\RedisManager($container, 'phpredis', $servers));
$capsule->addConnection([
    'driver' => 'redis', 'connection' => 'default', 'queue' => 'jobs', 'retry_after' => 90, 'block_for' => 5,
]);
$manager = $capsule->getQueueManager();

if ($argv[1] === 'worker') {
    $events = new Illuminate\Events\Dispatcher($container);
    $container->instance(Illuminate\Contracts\Events\Dispatcher::class, $events);
    $worker = new Worker($manager, $events, new Reports, fn () => false);
    exit($worker->daemon('default', 'jobs', new WorkerOptions(maxTries: 3)));
}

while (!feof(STDIN)) {
    $line = fgets(STDIN);
    // PHP gives up after a minute without a line.
    if ($line === false) continue;
    [$name] = json_decode($line);
    $data = [$name, str_repeat('x', (int) getenv('JOBS_BYTES'))];
    try {
        if (str_starts_with($name, 'delayed')) $manager->later(1, RunJob::class, $data);
        else $manager->push(RunJob::class, $data);
        $answer = ['reply' => $name];
    } catch (Throwable $e) {
        $answer = ['error' => get_class($e) . ": {$e->getMessage()}"];
    }
    echo json_encode($answer), "\n";
}
