/** Sends the commands of a relay and of its application, for tests that play their parts. */
import { expect } from 'vitest';
import type { ScenarioNode } from '../harness/scenario/index.js';

export const recordOf = (prefix: string) => `${prefix}\0source:`;

export async function report(node: ScenarioNode, prefix = 'p:', cause = ''): Promise<string> {
  return String(await node.command('TGCACHE', 'RELAY-REPORT', recordOf(prefix), prefix, cause));
}

export function renew(
  node: ScenarioNode,
  stamp: string,
  { ageMs = 0, lagMs = 1000, prefix = 'p:' } = {},
) {
  const names = [recordOf(prefix), prefix];
  return node.command('TGCACHE', 'RELAY-RENEW', ...names, 'proof', stamp, ageMs, lagMs);
}

/** Does what a relay does for a pass that has only just begun and ended. */
export async function prove(node: ScenarioNode, lagMs = 1000, prefix = 'p:'): Promise<void> {
  await node.command('SET', recordOf(prefix), '{"proofs":"proof "}', 'KEEPTTL');
  expect(await renew(node, await report(node, prefix), { lagMs, prefix })).toBe(1);
}

/** Stores the value `row` with a guarded fill. */
export async function fill(node: ScenarioNode, key = 'p:k', ...options: string[]) {
  const [position] = (await node.command('TGCACHE', 'GET', key)) as string[];
  return node.command('SET', key, 'row', 'IFUNCHANGED', position!, ...options);
}

export const causesAt = (node: ScenarioNode) =>
  node.server.diagnosis.problems().map(({ cause }) => cause);
