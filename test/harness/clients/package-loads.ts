/**
 * Packages in processes of their own that keep sorted sets and sets: each repeats a step whose
 * result is known.
 */
import { goProgram, needs, pipPython, python, type Tool } from '../processes/tools.js';
import { startClient } from './process-client.js';

type Ask = (...words: string[]) => Promise<string | null>;
/** Returns what is wrong, or null. `user` is the number of the process, `nth` that of the step. */
type Step = (ask: Ask, user: number, nth: number) => Promise<string | null>;

export interface PackageKind {
  readonly name: string;
  readonly tools: readonly Tool[];
  readonly program: string;
  readonly script: string;
  readonly mode: string;
  /** Number of processes. */
  readonly users: number;
  readonly step: Step;
}

/** Number of users that may hold a place of the semaphore at the same time. */
const places = 2;
let holders = 0;

const semaphore: PackageKind = {
  name: 'redis-semaphore',
  tools: [],
  program: process.execPath,
  script: 'semaphore_client.mjs',
  mode: String(places),
  users: 4,
  step: async (ask) => {
    await ask('ACQUIRE');
    const together = ++holders;
    await new Promise((resolve) => setTimeout(resolve, 5));
    holders--;
    await ask('RELEASE');
    return together > places ? `${together} users held ${places} places` : null;
  },
};

const tags: PackageKind = {
  name: "Laravel's cache tags",
  tools: ['phpredis', 'laravel'],
  program: 'php',
  script: 'php_client.php',
  mode: 'tags',
  users: 2,
  step: async (ask, user, nth) => {
    const [tag, key, value] = [`tag${user}`, `key${nth}`, `value${nth}`];
    await ask('put', tag, key, value);
    const found = await ask('get', tag, key);
    if (found !== value) return `${key} with ${tag} is ${found}`;
    if (nth % 5 > 0) return null;
    await ask('flush', tag);
    const left = await ask('get', tag, key);
    return left === '' ? null : `${key} is left after its tag was flushed`;
  },
};

const celery: PackageKind = {
  name: "Celery's results",
  tools: ['celery'],
  program: python,
  script: 'celery_client.py',
  mode: 'sentinel',
  users: 1,
  step: async (ask) => {
    const sum = await ask('SUM', '5');
    return sum === '20' ? null : `the sum of 0, 2, 4, 6 and 8 is ${sum}`;
  },
};

export function redsync(): PackageKind {
  const counts = new Set<string | null>();
  return {
    name: 'redsync',
    tools: ['go-program'],
    program: goProgram,
    script: 'go/main.go',
    mode: 'redsync',
    users: 3,
    step: async (ask) => {
      const count = await ask('INCR', 'redsync');
      if (counts.has(count)) return `two users counted ${count}`;
      counts.add(count);
      return null;
    },
  };
}

export const django: PackageKind = {
  name: "Django's cache",
  tools: ['django'],
  program: pipPython,
  script: 'django_cache_client.py',
  mode: 'cache',
  users: 3,
  step: async (ask, user, nth) => {
    const [key, value] = [`page${user}`, `version ${nth}`];
    await ask('SET', key, value);
    const found = await ask('GET', key);
    return found === value ? null : `${key} is ${found} and not ${value}`;
  },
};

export const packageKinds: readonly PackageKind[] = [semaphore, tags, celery];

/** The steps of all processes of a package. */
export class PackageLoad {
  /** Number of steps without an error. */
  done = 0;
  readonly wrong: string[] = [];
  lastError = '';
  readonly steps: readonly (() => Promise<void>)[];
  private readonly clients: readonly ReturnType<typeof startClient>[];

  constructor(
    readonly kind: PackageKind,
    addresses: Parameters<typeof startClient>[3],
    env = {},
  ) {
    const { tools, program, script, mode, users, step } = kind;
    needs(...tools);
    this.clients = Array.from({ length: users }, (_, user) => {
      const at = user % addresses.length;
      const own = [...addresses.slice(at), ...addresses.slice(0, at)];
      return startClient(program, script, mode, own, env);
    });
    this.steps = this.clients.map(({ ask }, user) => {
      let nth = 0;
      return async () => {
        try {
          const wrong = await step(ask, user, nth++);
          if (wrong !== null) this.wrong.push(wrong);
          this.done++;
        } catch (error) {
          this.lastError = String(error);
          throw error;
        }
      };
    });
  }

  close(): void {
    for (const client of this.clients) client.close();
  }
}
