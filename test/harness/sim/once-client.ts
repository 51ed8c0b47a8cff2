/**
 * A client that retries every write: it sends its writes within TGCACHE ONCE, several at a time,
 * and each again to any node until it is answered. In the histories each write is one operation
 * with one effect.
 */
import { SimFailure } from './failure.js';
import type { Operation } from './operations.js';
import { plain, type Recorder, type Request, record, single, transfer } from './requests.js';
import { type Command, ErrorReply, type Reply } from './resp.js';
import { RoamingWorkload } from './roaming-workload.js';
import { accounts, counters, texts } from './sim-client.js';
import type { WorkloadOptions } from './workload.js';

const openMax = 5;
/**
 * The time after which an unanswered write is sent again. Earlier attempts may still be in flight.
 */
const patienceMs = 40;
/** The result is unknown. */
const isOpen = /^(UNCERTAIN|TRYAGAIN|MOVED|CLUSTERDOWN|LOADING) /;

export class OnceClient extends RoamingWorkload implements Recorder {
  private session: string | null = null;
  private number = 0;
  /** The open requests by number. */
  private readonly open = new Map<number, Request>();

  constructor(options: WorkloadOptions) {
    super(options);
    this.act();
  }

  get now(): number {
    return this.options.scheduler.now;
  }

  /** A write that is sent again may take effect after later ones. */
  get process(): number {
    return this.options.history.nextProcess++;
  }

  add(operation: Operation): Operation {
    return this.options.history.add(operation);
  }

  drop(operation: Operation): void {
    this.options.history.drop(operation);
  }

  private act(): void {
    if (this.stopped) return;
    const { scheduler, random } = this.options;
    if (this.session === null) this.openSession();
    else {
      if (this.open.size < openMax) this.open.set(++this.number, this.choose());
      for (const [number, request] of this.open) this.send(this.session, number, request);
    }
    scheduler.after(patienceMs / 2 + random(patienceMs), () => this.act());
  }

  private choose(): Request {
    const { random } = this.options;
    const kind = random(4);
    if (kind === 0) return transfer(this, accounts[0]!, accounts[1]!, 1 + random(9));
    if (kind === 1) {
      const value = `o${this.number};`;
      const operation = record(this, 'sappend', texts[0]!, value);
      return single(operation, ['append', texts[0]!, value], plain);
    }
    const key = counters[random(counters.length)]!;
    const delta = String(1 + random(3));
    return single(record(this, 'incr', key, delta), ['incrby', key, delta], plain);
  }

  private openSession(): void {
    this.ask([['tgcache', 'session']], (reply) => {
      this.session ??= plain(reply);
    });
  }

  private send(session: string, number: number, request: Request): void {
    const { commands } = request;
    const numbered = ['tgcache', 'once', session, String(number), ...commands.at(-1)!];
    this.ask([...commands.slice(0, -1), numbered], (reply) => {
      // An earlier attempt was already answered. All attempts get the same answer.
      if (!this.open.delete(number)) return;
      request.settle(reply);
      for (const operation of request.operations) operation.return = this.now;
    });
  }

  /** Sends a command to any node. Refusals do not count as answers. */
  private ask(commands: readonly Command[], take: (reply: Reply) => void): void {
    this.pool.send(this.randomNode(), {
      commands,
      take: (reply) => {
        if (!(reply instanceof ErrorReply)) return take(reply);
        if (isOpen.test(reply.text)) return;
        throw new SimFailure('replies', reply.text);
      },
    });
  }
}
