/** The tools that only read a data directory leave it as it is, and need no write access. */
import { expect, it, onTestFinished } from 'vitest';
import { Sandbox } from '../../harness/deployment/sandbox.js';
import { needs } from '../../harness/processes/tools.js';

it.each(['leveldb', 'files'])(
  'read a stopped node with the layout %s, and refuse one that runs',
  async (layout) => {
    needs('redis-cli');
    const box = await Sandbox.open();
    onTestFinished(() => box.close());
    const own = 'tgcache-data/n1';
    await box.run(`tgcache-node cluster start --nodes 1 --base-port 7001 --detach \
      --set storage=${layout}
    for words in 'set a 1' save 'set b 2' 'del a'; do redis-cli -p 7001 $words; done
    redis-cli -p 7001 setrange large 1000000 x; redis-cli -p 7001 del b
    mkdir frozen scratch; mount --bind ${own} frozen; mount -o remount,bind,ro frozen`);
    box.env.TMPDIR = `${box.dir}/scratch`;
    const list = (dir: string) => box.run(`tgcache-node log list --data-dir ${dir}`);
    for (const dir of [own, 'frozen'])
      await expect(list(dir)).rejects.toThrow('stop the node first');

    await box.run(`tgcache-node cluster stop; chmod 2775 ${own}`);
    const describeFiles = () => box.run(`find ${own} -printf '%p %m %s %C@\\n' | sort`);
    const before = await describeFiles();
    for (const dir of [own, 'frozen']) expect(await list(dir)).toContain('SET b');
    const [index] = (await list('frozen --command del')).split(' ');
    const checked = await box.run(
      `tgcache-node backup extract - --data-dir frozen --before ${index} |
        tgcache-node backup check -`,
    );
    expect(checked).toMatch(/^keys +db0: 2$/m);
    // This backup does not fit into the pipe, so the signal finds the tool at work.
    const [last] = (await list('frozen --command del | tail -1')).split(' ');
    const ended = await box.run(`mkfifo pipe
      tgcache-node backup extract - --data-dir frozen --before ${last} >pipe &
      { head -c 1 >/dev/null; kill $!; wait $! || echo $?; } <pipe`);
    expect(ended).toContain('143');
    expect(await describeFiles()).toBe(before);
    expect(await box.run('ls scratch')).not.toContain('tgcache-read');

    // Here the directory belongs to root, as a volume does that the node writes through its group.
    await box.run(`tgcache-node recover --yes --data-dir ${own}`);
    expect(await box.run(`stat -c %a ${own}`)).toBe('2775');
  },
);
