/**
 * Adds `relay run` and applications in other languages to the seeded check of sources. They read
 * with GET, MGET or TGCACHE GET and store guarded fills, and only the deadline protects them.
 */
import { connect } from '../../../src/client/index.js';
import type { InvalidationSource } from '../../../src/client/source/source.js';
import { Pairing } from '../../../src/relay/pairing.js';
import { PrefixRelay } from '../../../src/relay/prefix-relay.js';
import { now, pass, until } from '../scenario/index.js';
import type { Database, Row } from './database.js';
import type { ModelOutbox } from './outbox.js';
import { prefix, type World } from './world.js';

/** The near caches use other keys, because their values have tags. */
export const plainKeys = [...'uvwxyz'];
/** The log's time may run 1% slow, and a deadline takes a few ticks to be logged. */
const slackMs = 60;

export class PlainReaders {
  readonly maxLagMs: number;
  private readonly endings: ((isCrash: boolean) => Promise<void>)[] = [];
  private open = 0;

  constructor(
    private readonly world: World,
    private readonly database: Database,
    private readonly outbox: ModelOutbox,
    private readonly newSource: (name: string) => InvalidationSource,
  ) {
    this.maxLagMs = world.pick(1000, 2000);
  }

  async startRelays(): Promise<void> {
    const { world, maxLagMs } = this;
    for (let count = world.pick(1, 1, 2); count > 0; count--) {
      const client = await connect({ servers: world.pick(...world.clusters).urls });
      const pairing = await Pairing.open(client, prefix, { database: this.outbox, isManual: true });
      await pairing.begin();
      const relay = new PrefixRelay(client, pairing, {
        databaseNumber: 0,
        source: this.newSource('relay run'),
        maxLagMs,
        say: (line) => world.tell(`relay run: ${line}`),
        onRefusal: ({ message }) => world.violate(2, message),
      });
      this.endings.push(async (isCrash) => {
        if (isCrash) client.destroy();
        await relay.close();
        if (!isCrash) client.destroy();
      });
    }
  }

  async stopRelays(isCrash: boolean): Promise<void> {
    this.world.tell('each relay run stops');
    await Promise.all(this.endings.splice(0).map((end) => end(isCrash)));
  }

  act(): void {
    const key = this.world.pick(...plainKeys);
    if (this.world.oneIn(10)) this.commit(key);
    else void this.read(key);
  }

  commit(key: string): void {
    this.world.tell(`${key} is committed`);
    this.database.change(key, true)(this.outbox);
    this.outbox.commit(['key', key]);
    this.open++;
    void pass(this.maxLagMs + slackMs).then(() => {
      this.open--;
      return this.read(key);
    });
  }

  warm(): void {
    for (const key of plainKeys) void this.read(key);
  }

  /** Once the faults are over, a value that was just stored must be a hit. */
  async checkEnd(): Promise<void> {
    await until(() => this.open === 0);
    await pass(this.maxLagMs);
    for (const key of plainKeys) {
      await this.read(key);
      if (!(await this.read(key))) this.world.violate(3, `a plain reader has no hit for ${key}`);
    }
    await this.stopRelays(false);
  }

  /** Reads a key through the cache, and returns true for a hit. */
  private async read(key: string): Promise<boolean> {
    const { world, database } = this;
    const command = world.pick(['GET'], ['MGET'], ['TGCACHE', 'GET']);
    const what = `${command.join(' ')} ${key} from ${Math.round(now())} ms`;
    const faultOf = database.expectation(key, this, this.maxLagMs + slackMs, false);
    this.open++;
    try {
      const found = [await world.plain.sendCommand([...command, prefix + key])].flat().at(-1);
      const fault = found === null ? null : faultOf(JSON.parse(String(found)) as Row);
      if (fault !== null) world.violate(1, `${what} ${fault}`);
      if (found === null) await this.fill(key);
      return found !== null;
    } catch (error) {
      // Such an application loads the row itself during an outage.
      world.tell(`${what} fails: ${error}`);
      return false;
    } finally {
      this.open--;
    }
  }

  private async fill(key: string): Promise<void> {
    const { world } = this;
    const [position] = await world.plain.sendCommand<string[]>(['TGCACHE', 'GET', prefix + key]);
    const row = JSON.stringify(this.database.read(key));
    await pass(world.pick(1, 5, 30, 300));
    await world.plain.sendCommand(['SET', prefix + key, row, 'IFUNCHANGED', position!, 'RELAYED']);
  }
}
