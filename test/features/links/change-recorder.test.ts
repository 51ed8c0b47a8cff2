/** Which changes are recorded for links. */
import { expect, it } from 'vitest';
import { ChangeRecorder } from '../../../src/features/links/change-recorder.js';
import { endOf, KeyLog } from '../../../src/features/links/key-log.js';
import { KeyListeners } from '../../../src/server/pushes/key-listeners.js';
import { startNode } from '../../harness/scenario/index.js';

it('leaves out expired fields, also while another command makes room', async () => {
  const node = await startNode();
  const { group } = node;
  const { sharedSettings } = node.parts;
  const keyLog = new KeyLog(null, () => {});
  const recorder = new ChangeRecorder({
    group,
    sharedSettings,
    listeners: new KeyListeners(group),
    keyLog,
    clock: { nextIteration: () => {} },
  });
  await sharedSettings.changeSettings([['link-reader:us', '{"k:":0}']]);
  const bytes = Buffer.from('k:1k:2field');
  recorder.members.changed(bytes, 6, 11);
  recorder.event('h', 'hexpired', bytes, 3, 6, 0);
  recorder.event('g', 'del', bytes, 3, 6, 0);
  recorder.event('h', 'hexpire', bytes, 0, 3, 0);
  const cursor = keyLog.after(endOf(group.appliedIndex))!;
  await cursor.load();
  const found: string[] = [];
  while (cursor.next()) {
    const { record } = cursor;
    const key = record.bytes.toString('latin1', record.keyStart, record.keyEnd);
    found.push([key, ...record.members()].join('+'));
  }
  expect(found).toEqual(['k:2', 'k:1+field']);
});
