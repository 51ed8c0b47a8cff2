/** Stock clients that count in pipelines, and remember what was acknowledged. */
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { onTestFinished } from 'vitest';

export interface Counter {
  incr(key: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  close(): unknown;
}

/** Connects a client. `onError` receives errors that no command reports. */
export type CounterKind = (
  address: { readonly host: string; readonly port: number },
  onError: (error: Error) => void,
) => Promise<Counter>;

type Options = NonNullable<Parameters<typeof createClient>[0]>;

export function nodeRedis(options: Options): CounterKind {
  return async (address, onError) => {
    const socket = { ...address, reconnectStrategy: () => 50 };
    // On a busy machine a node may start later than the client gives up what it cannot send.
    const commandOptions = { timeout: 60_000 };
    const client = createClient({ ...options, socket, commandOptions });
    client.on('error', onError);
    await client.connect();
    return {
      incr: (key) => client.incr(key),
      get: (key) => client.get(key),
      close: () => client.destroy(),
    };
  };
}

export const ioredis: CounterKind = async (address, onError) => {
  const client = new Redis(address);
  client.on('error', onError);
  return {
    incr: (key) => client.incr(key),
    get: (key) => client.get(key),
    close: () => client.disconnect(),
  };
};

const perRound = 8;

export class CountingClients {
  /** Increments by key, as acknowledged. */
  readonly acknowledged = new Map<string, number>();
  /** Errors by text. */
  readonly errors = new Map<string, number>();
  commands = 0;
  private running = true;
  private readonly clients: Counter[] = [];
  private readonly loops: Promise<void>[] = [];

  /** Starts each kind at each address. A client counts in its own key and in a common one. */
  static async start(
    addresses: readonly Parameters<CounterKind>[0][],
    ...kinds: readonly CounterKind[]
  ): Promise<CountingClients> {
    const counting = new CountingClients();
    onTestFinished(() => {
      counting.running = false;
      counting.close();
    });
    for (const address of addresses) {
      for (const connect of kinds) {
        // Each failed command rejects by itself; a connection that ends has no other voice.
        const client = await connect(address, ({ message }) =>
          counting.note(`connection: ${message}`),
        );
        counting.clients.push(client);
        counting.loops.push(counting.count(client, `own:${counting.clients.length}`));
      }
    }
    return counting;
  }

  get total(): number {
    return [...this.acknowledged.values()].reduce((sum, count) => sum + count, 0);
  }

  /** Stops the load and returns the present values in the cluster. */
  async stop(): Promise<Map<string, number>> {
    this.running = false;
    await Promise.all(this.loops);
    const values = new Map<string, number>();
    const [client] = this.clients;
    for (const key of this.acknowledged.keys()) values.set(key, Number(await client!.get(key)));
    this.close();
    return values;
  }

  private close(): void {
    for (const each of this.clients.splice(0)) each.close();
  }

  private async count(client: Counter, own: string): Promise<void> {
    while (this.running) {
      const sent = Array.from({ length: perRound }, (_, at) =>
        this.increment(client, at % 2 === 0 ? own : 'all'),
      );
      await Promise.all(sent);
    }
  }

  private async increment(client: Counter, key: string): Promise<void> {
    this.commands++;
    try {
      await client.incr(key);
      this.acknowledged.set(key, (this.acknowledged.get(key) ?? 0) + 1);
    } catch (error) {
      const { message, name } = error as Error;
      this.note(message || `${name} without a text`);
      // A client that is refused at once must not spin.
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  private note(text: string): void {
    this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
  }
}
