/**
 * The queues of other libraries, with their default settings. Each has a program in `programs/`
 * that adds jobs (the producer) or runs them (the worker). It gets HOST:PORT of the server in
 * `JOBS_SERVER`, and `redis` or `rediss` in `REDIS_SCHEME`.
 *
 * - The producer gets the name of a job as a JSON array with one string per line, and replies with
 *   `{ reply }` when the job was added, or with `{ error }`.
 * - The worker appends the name of each job that it has run to the file `done` in `JOBS_DIR`. A job
 *   whose name begins with `failing` must fail at the first attempt. At the first attempt of the
 *   job `killing`, the worker must kill itself.
 */
import { goProgram, type Tool } from '../../processes/tools.js';

/** The name of a job begins with its kind. */
type JobKind = 'plain' | 'delayed' | 'failing' | 'prioritised' | 'repeated';

export interface QueueLibrary {
  readonly name: string;
  readonly kinds: readonly JobKind[];
  /** The value of `keep-prefixes` that docs/develop/queues.md gives for it. */
  readonly prefixes: string;
  /** Its keys that these prefixes do not cover, and that contain no jobs. */
  readonly otherKeys?: RegExp;
  /** True if each job is for every worker. */
  readonly isBroadcast?: boolean;
  /** Why its workers may end; they are then started again. With other libraries that is a fault. */
  readonly endsBecause?: string;
  /** Packages that are installed into a temporary folder. */
  readonly npm?: readonly string[];
  readonly pip?: readonly string[];
  /** The language, and packages that must be installed before the run. */
  readonly tools: readonly Tool[];
  readonly program: string;
  readonly script: string;
  /** The command that starts a worker, if it is not the script. */
  readonly worker?: readonly string[];
}

function forNode(
  name: string,
  prefixes: string,
  npm: readonly string[],
  kinds: readonly JobKind[],
): QueueLibrary {
  return {
    name,
    prefixes,
    kinds,
    npm,
    tools: [],
    program: process.execPath,
    script: `${name}.mjs`,
  };
}

const forPython = (script: string) => ({ tools: ['pip'], program: 'python3', script }) as const;

const all: readonly JobKind[] = ['plain', 'delayed', 'failing', 'prioritised', 'repeated'];
const usual: readonly JobKind[] = ['plain', 'delayed', 'failing'];

export const libraries: readonly QueueLibrary[] = [
  forNode('bullmq', 'bull:', ['bullmq@6.7.12', 'ioredis@6.2.0'], all),
  forNode('bull', 'bull:', ['bull@4.16.5'], all),
  {
    name: 'sidekiq',
    prefixes: 'queue: queues schedule retry dead processes stat:',
    // What each process reports about itself, under its host, id and a random number.
    otherKeys: /:\d+:[0-9a-f]{12}(:\w+)?$/,
    kinds: usual,
    tools: ['sidekiq'],
    program: 'ruby',
    script: 'sidekiq_jobs.rb',
    worker: ['sidekiq', '-r', './sidekiq_jobs.rb'],
  },
  {
    name: 'celery',
    prefixes: 'celery unacked _kombu.',
    kinds: all,
    pip: ['celery[redis]==5.7.0'],
    ...forPython('celery_jobs.py'),
    worker: ['python3', '-m', 'celery', '-A', 'celery_jobs', 'worker', '-B'],
  },
  {
    name: 'rq',
    prefixes: 'rq:',
    kinds: all,
    pip: ['rq==3.1.0'],
    ...forPython('rq_jobs.py'),
    worker: ['python3', '-m', 'rq.cli', 'worker', '--with-scheduler', '-c', 'rq_settings', 'jobs'],
  },
  {
    name: 'dramatiq',
    prefixes: 'dramatiq:',
    kinds: usual,
    pip: ['dramatiq[redis]==2.2.1'],
    ...forPython('dramatiq_jobs.py'),
    worker: ['python3', '-m', 'dramatiq', 'dramatiq_jobs', '--processes', '1'],
  },
  {
    name: 'arq',
    prefixes: 'arq:',
    kinds: usual,
    endsBecause: 'a worker ends if its connection breaks while it watches a job, also with Redis',
    pip: ['arq==0.28.0'],
    ...forPython('arq_jobs.py'),
    worker: ['python3', '-m', 'arq', 'arq_jobs.Worker'],
  },
  {
    name: 'asynq',
    prefixes: 'asynq:',
    kinds: usual,
    tools: ['go-program'],
    program: goProgram,
    script: 'asynq.go',
  },
  {
    name: 'laravel',
    prefixes: 'queues:',
    kinds: usual,
    tools: ['phpredis', 'laravel-queue'],
    program: 'php',
    script: 'laravel_jobs.php',
  },
  forNode('bee-queue', 'bq:', ['bee-queue@2.0.0'], usual),
  {
    ...forNode(
      'socket-io',
      'socket.io',
      [
        '@socket.io/redis-streams-adapter@0.3.1',
        'ioredis@6.2.0',
        'socket.io@4.8.4',
        'socket.io-client@4.8.4',
      ],
      ['plain'],
    ),
    isBroadcast: true,
  },
];
