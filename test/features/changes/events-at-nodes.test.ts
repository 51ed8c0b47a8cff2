/** The stream of changes means the same at every node, so it outlives the one that was read. */
import { expect, it } from 'vitest';
import type { ChangesPart } from '../../../src/features/changes/shapes/changes.js';
import { type ScenarioNode, startCluster, until } from '../../harness/scenario/index.js';
import { type EventSource, listen } from '../http/events.js';

const follow = (node: ScenarioNode, query = '') => listen(node, `/v1/changes?match=n:*${query}`);

const changesIn = ({ events }: EventSource) =>
  events.flatMap(({ data }) => (data === null ? [] : (data as ChangesPart).changes));
const keysIn = (sources: readonly EventSource[]) =>
  sources.flatMap((source) => changesIn(source).map(({ key }) => Number(key!.slice(4))));

it('continues at another node without a gap or repetition when one is killed', async () => {
  const { leader, followers: others } = await startCluster();
  const [first, whole] = [await follow(leader), await follow(others[0]!)];
  let [written, isOver] = [0, false];
  const done: number[] = [];
  const writer = (async () => {
    while (!isOver) {
      const path = `/v1/keys/n:${++written}`;
      const { status } = await others[1]!.http('PUT', path, { body: 'x' });
      if (status === 204) done.push(written);
    }
  })();
  await until(() => changesIn(first).length > 20);
  leader.crash();
  await until(() => first.isOver);
  const after = first.events.at(-1)!.id;
  // That node had no reader of its own, and has held the changes all the same.
  const second = await follow(others[1]!, `&after=${after}`);
  expect(second.status).toBe(200);
  await until(() => changesIn(second).length > 20);
  isOver = true;
  await writer;
  await until(() => keysIn([first, second]).includes(done.at(-1)!));
  await until(() => changesIn(whole).length >= keysIn([first, second]).length);
  const seen = keysIn([first, second]);
  // What was not answered may have been done.
  expect(seen.filter((key) => done.includes(key))).toEqual(done);
  expect([...changesIn(first), ...changesIn(second)]).toEqual(changesIn(whole));
  for (const source of [second, whole]) source.close();
});
