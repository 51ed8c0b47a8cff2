/** With `durability os`, a power failure can keep the durable index but lose the end of the log. */
import { expect, it, onTestFinished } from 'vitest';
import { Sandbox } from '../../harness/deployment/sandbox.js';
import { needs } from '../../harness/processes/tools.js';

it.each(['leveldb', 'files'])(
  'the tools accept a shorter log only with the flag, and a start never does (%s)',
  async (layout) => {
    needs('redis-cli');
    const box = await Sandbox.open();
    onTestFinished(() => box.close());
    const start = `tgcache-node start --id n1 --data-dir n1 --initial-cluster n1=127.0.0.1:17001 \
      --set durability=os --set storage=${layout}`;
    const ask = (words: string) => box.until(`redis-cli -e -p 7001 ${words}`);
    const startNode = () => box.run(`${start} >>n1.log 2>&1 & echo $! >pid`);
    const signal = (name: string) => box.run(`kill -${name} $(cat pid)`);
    await startNode();
    for (const words of ['set saved 1', 'save', 'set logged 2']) await ask(words);
    await signal('STOP');
    await box.run('cp -a n1 on-disk');
    await signal('CONT');
    await ask('set lost 3');
    await signal('KILL');
    await box.until('! kill -0 $(cat pid)');
    await box.run('cp n1/durable-1 on-disk; rm -r n1; mv on-disk n1');

    const refusal = /ends at entry (\d+) but had promised \d+.*--accept-shorter-log/;
    const refused = await box.attempt('tgcache-node recover --yes --data-dir n1');
    const end = Number(refusal.exec(refused.stderr)?.[1]) + 1;
    expect([refused.code, end], refused.stderr).toEqual([1, expect.toSatisfy(Number.isInteger)]);
    const extract = `tgcache-node backup extract left.backup --data-dir n1 --before ${end}`;
    await expect(box.run(extract)).rejects.toThrow(refusal);

    const accept = (command: string) => box.attempt(`${command} --accept-shorter-log`);
    const notice = `has lost entries ${end} to`;
    expect((await accept('tgcache-node log list --data-dir n1')).stdout).toContain('SET logged');
    expect(await accept(extract)).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(`${notice}[^]*The backup has 2 keys`),
    });
    const declined = await accept('tgcache-node recover --data-dir n1');
    expect(declined.stderr).toMatch(new RegExp(`${notice}[^]*Nothing was changed`));
    expect(declined.stderr).not.toContain('nothing is missing');
    expect(await box.attempt(start)).toMatchObject({
      code: 3,
      stderr: expect.stringMatching(refusal),
    });

    expect((await accept('tgcache-node recover --yes --data-dir n1')).code).toBe(0);
    await startNode();
    await ask('set new 4');
    expect(await ask('mget saved logged lost new')).toBe('1\n2\n\n4');
  },
);
