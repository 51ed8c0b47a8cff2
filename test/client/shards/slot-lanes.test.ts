import { expect, it } from 'vitest';
import type { CommandPipeline } from '../../../src/client/connect/command-pipeline.js';
import { Operation } from '../../../src/client/connect/operation.js';
import { WriteSession } from '../../../src/client/connect/write-session.js';
import { SlotLanes } from '../../../src/client/shards/slot-lanes.js';

it("gives the slot's new shard a returned write as one that has never been tried", () => {
  const received: unknown[] = [];
  const pipeline = (shard: string) => {
    const submit = ({ attempt, mayHaveExecuted }: Operation) =>
      received.push({ shard, attempt, mayHaveExecuted });
    return { submit } as unknown as CommandPipeline;
  };
  let owner = pipeline('old');
  const lanes = new SlotLanes(
    () => owner,
    () => expect.fail('no write was overtaken'),
  );
  const kind = { name: 'INCR', resend: 'numbered', mayBlock: false } as const;
  const ignore = async () => {};
  const write = new Operation(kind, 0, 1000, ignore, ignore, ignore);

  lanes.submit(write, 7);
  write.attempt = { session: new WriteSession('of the old shard', true), number: 1 };
  write.mayHaveExecuted = true;
  owner = pipeline('new');
  lanes.takeBack(write, 7);

  expect(received.at(-1)).toEqual({ shard: 'new', attempt: null, mayHaveExecuted: false });
});

it("without a migration, a shard gets its slots' writes in the order of their calls", () => {
  const received: Operation[] = [];
  const pipeline = {
    submit: (each: Operation) => received.push(each),
  } as unknown as CommandPipeline;
  const lanes = new SlotLanes(
    () => pipeline,
    () => expect.fail('no write was overtaken'),
  );
  const kind = { name: 'INCR', resend: 'numbered', mayBlock: false } as const;
  const ignore = async () => {};

  for (const slot of [7, 7, 8])
    lanes.submit(new Operation(kind, 0, 1000, ignore, ignore, ignore), slot);

  expect(received.map(({ lane }) => lane?.slot)).toEqual([7, 7, 8]);
});
