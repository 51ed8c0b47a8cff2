/** Types the commands of the chart's README in their order, on one installation. */
import { expect, it } from 'vitest';
import { blocksOf } from '../../../docs/typed-page.js';
import { startStore, storeVariables } from '../../../harness/deployment/object-store.js';
import { Installation, readPage } from './installation.js';

const cache = new Installation();

it('installs, secures, restores and recovers a cluster, and undoes a flush', async () => {
  const { box } = cache;
  const { untaken: commands, text } = readPage();
  const values = blocksOf(text, 'yaml');
  const upgrade = commands.find((each) => each.startsWith('helm upgrade'))!;
  /** Removes the next commands, up to the first one with this text. */
  const upTo = (part: string) => {
    const count = commands.findIndex((each) => each.includes(part)) + 1;
    expect(count, part).toBeGreaterThan(0);
    return commands.splice(0, count);
  };
  const type = async (lines: readonly string[], word = '') => {
    let output = '';
    for (const line of lines) output = await cache.type(line.replace(/NAME|INDEX/g, word));
    return output;
  };
  const useValues = (count: number) => box.write('values.yaml', values.slice(0, count).join(''));
  const expectWhole = async () => {
    await box.run('kubectl wait sts/tgcache --for=jsonpath={.status.readyReplicas}=4 --timeout=5m');
    await cache.expectKeys(keys, 'plain');
  };
  await startStore(box);
  box.write(
    'store.env',
    Object.entries(storeVariables)
      .map((pair) => pair.join('='))
      .join('\n'),
  );

  // The pods run without an image.
  upTo('kind load');
  expect(await type(upTo('cluster status'))).toContain('leader');
  useValues(1);
  const keys = await cache.writeDuring('plain', () => type(upTo('helm upgrade')));
  expect(await cache.ask('config get evict-prefixes')).toContain('cache: page:');

  useValues(2);
  await type(upTo('generic tgcache-store'));
  Object.assign(box.env, storeVariables, { CA: 'tls/ca.crt' });
  useValues(values.length);
  const [name] = (await type([upgrade, ...upTo('rclone lsf')])).split('/');
  await type(upTo('restore.from'), name);
  await expectWhole();

  await box.run('kubectl delete pvc/data-tgcache-{1,2} pod/tgcache-{1,2}');
  const [stop, recover, find, undo, start] = [
    'Running',
    'recover',
    'log list',
    'restore',
    'add tgcache-2',
  ].map(upTo);
  await type([...stop!, ...recover!, ...start!]);
  await expectWhole();

  await cache.ask('flushall');
  const [index] = (await type([...stop!, ...find!])).split(' ');
  await type([...undo!, ...start!], index);
  await expectWhole();
}, 1_800_000);
