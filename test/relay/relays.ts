/** Runs the relay commands in virtual time, in front of a model database. */
import { onTestFinished } from 'vitest';
import { Pairing } from '../../src/relay/pairing.js';
import { PrefixRelay } from '../../src/relay/prefix-relay.js';
import { connectTo } from '../client/application.js';
import { ModelOutbox } from '../harness/caching/outbox.js';
import { pass, type ScenarioNode } from '../harness/scenario/index.js';

/** Returns a database that has a watch. */
export function newDatabase(fields: Partial<ModelOutbox> = {}): ModelOutbox {
  const outbox = Object.assign(new ModelOutbox(), fields);
  outbox.watch('{id}');
  return outbox;
}

export async function startRelay(node: ScenarioNode, outbox = newDatabase(), isManual = false) {
  const client = await connectTo(node);
  const [lines, refusals] = [[] as string[], [] as string[]];
  const pairing = await Pairing.open(client, 'p:', { database: outbox, isManual });
  await pairing.begin();
  const relay: PrefixRelay = new PrefixRelay(client, pairing, {
    source: outbox.source(),
    databaseNumber: 0,
    maxLagMs: 5000,
    say: (line) => lines.push(line),
    onRefusal: ({ message }) => {
      refusals.push(message);
      void relay.close();
    },
  });
  onTestFinished(() => relay.close());
  await pass(2500);
  return { relay, client, outbox, lines, refusals };
}

/** Returns true if the prefix has to be cleared. */
export async function pair(node: ScenarioNode, database: ModelOutbox, mayLoseKeys = false) {
  const pairing = await Pairing.open(await connectTo(node), 'p:', { database, isManual: false });
  return pairing.choose({ mayLoseKeys });
}
