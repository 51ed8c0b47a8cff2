/** Runs the command of the systemd unit for backups against a node and an S3 server. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { TypedPage } from '../../../docs/typed-page.js';
import { startStore, storeVariables } from '../../../harness/deployment/object-store.js';
import { Sandbox, type Variables } from '../../../harness/deployment/sandbox.js';
import { needs } from '../../../harness/processes/tools.js';

const folder = 'store/bucket/tgcache';
const ofFormerCluster = '20010101T000000Z-00000000';
let box: Sandbox;
let id: string;

function backUp(env: Variables = {}) {
  const [, command] = /^ExecStart=(.*)$/m.exec(
    box.read('etc/systemd/system/tgcache-backup.service'),
  )!;
  return box.attempt(command!, env);
}
const list = async () =>
  (await box.run(`find ${folder} -type f -printf '%P\\n' | cut -d/ -f1 | sort -u`)).split('\n');
const ofYear = (year: number) => `${year}0101T000000Z-${id}`;

beforeAll(async () => {
  needs('redis-cli');
  box = await Sandbox.open();
  await startStore(box);
  await startStore(box, 9001, '--read-only');
  for (const command of TypedPage.read('examples/rclone/README.md').untaken) {
    if (command.startsWith('sudo install ')) await box.run(command.slice(5).replace(' /', ' ./'));
  }
  const file = box.read('etc/tgcache/backup').replaceAll('10.0.0.', '127.0.0.');
  for (const [, name, value] of file.matchAll(/^(\w+)="?(.*?)"?$/gm)) box.env[name!] = value!;
  // Nodes refuse the example's password, and shards that start separately need the same secret.
  box.env.TGCACHE_REQUIREPASS = 'a-long-password';
  box.env.TGCACHE_CLUSTER_SECRET = 'another-long-secret';
  Object.assign(box.env, storeVariables, { BACKUP_KEEP: '3' });
  await box.run(`tgcache-node cluster start --nodes 1 --base-port 7001 --detach
    export REDISCLI_AUTH=$TGCACHE_REQUIREPASS
    redis-cli -p 7001 set greeting hello
    redis-cli -p 7001 acl setuser backup on ">$REDISCLI_AUTH" '~*' +info '+cluster|nodes' \
      '+tgcache|backup' '+tgcache|shard-backup'
    mkdir scratch`);
  // The file says to remove this option for nodes without TLS.
  box.env.CONNECT = `${box.env.CONNECT!.replace(/ --cacert \S+/, '')} --user backup`;
  box.env.TMPDIR = `${box.dir}/scratch`;
  const first = await backUp();
  expect(first.code, first.stderr).toBe(0);
  id = (await list())[0]!.split('-')[1]!;
});
afterAll(() => box.close());

beforeEach(async () => {
  await box.run(`rm -r ${folder}`);
  for (const name of [ofFormerCluster, 'notes', ...[2002, 2004, 2005, 2999].map(ofYear)]) {
    for (const file of ['complete', 'tgcache.backup']) box.write(`${folder}/${name}/${file}`, 'a');
  }
  for (const year of [2003, 2006]) box.write(`${folder}/${ofYear(year)}/tgcache.backup`, 'a');
});

it('uploads a backup, and keeps the newest complete ones and those of other clusters', async () => {
  const { code, stdout, stderr } = await backUp();
  expect(code, stderr).toBe(0);
  const [, name] = /^Uploaded .*\/(.*)$/m.exec(stdout)!;
  const earlier = [2004, 2005, 2006].map(ofYear);
  expect(await list()).toEqual([ofFormerCluster, ...earlier, name, ofYear(2999), 'notes']);
  const page = TypedPage.read('examples/rclone/README.md');
  expect(await box.run(page.take('rclone lsf'))).toContain(`${name}/complete`);
  await box.run(page.take('rclone copy').replace('NAME', name!));
  expect(await box.run(page.take('backup check'))).toMatch(/^keys +db0: 1$/m);
});

it.each<[string, Variables, RegExp]>([
  ['a refused upload', { RCLONE_CONFIG_STORE_ENDPOINT: 'http://127.0.0.1:9001' }, /Failed to copy/],
  ['a wrong key', { RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY: 'wrong' }, /403/],
  ['an upload that stores nothing', { RCLONE_DRY_RUN: 'true' }, /Failed to check/],
  ['a wrong password', { TGCACHE_REQUIREPASS: 'wrong' }, /password/],
  ['a local folder', { BACKUP_REMOTE: 'backups' }, /BACKUP_REMOTE must be/],
  ['a URL', { BACKUP_REMOTE: 's3://bucket' }, /BACKUP_REMOTE must be/],
  ['no backup to keep', { BACKUP_KEEP: '0' }, /BACKUP_KEEP must be/],
])('fails with %s, and deletes nothing', async (_, env, error) => {
  const before = await list();
  const { code, stderr } = await backUp(env);
  expect(stderr).toMatch(error);
  expect(code).not.toBe(0);
  expect(await list()).toEqual(before);
  expect(await box.run('find scratch -name "tmp.*"')).toBe('');
});

it('keeps the backups of a shard that has lost its disks, and fails until its repair', async () => {
  const start = (name: string, port: number) =>
    box.run(`tgcache-node cluster start --nodes 1 --detach --dir ${name} --base-port ${port} \
      --set shard-name=${name}`);
  const [a, b] = ['127.0.0.1:7101', '127.0.0.1:7201'];
  const env = { CONNECT: `--connect ${a}`, BACKUP_KEEP: '1' };
  const upload = async () => {
    const { code, stdout, stderr } = await backUp(env);
    expect(code, stderr).toBe(0);
    return /^Uploaded .*\/(.*)$/m.exec(stdout)![1];
  };
  await start('a', 7101);
  await start('b', 7201);
  await box.run(`rm -r ${folder}
    tgcache-node shard enable a --shared --connect ${a}
    tgcache-node shard add b=${b} --connect ${a}`);
  const whole = await upload();

  await box.run('tgcache-node cluster stop --dir a --wipe');
  await start('a', 7101);
  const { code, stderr } = await backUp(env);
  expect.soft([code, stderr]).toEqual([1, expect.stringContaining('shard repair')]);

  await box.run(`tgcache-node shard repair --connect ${b} --via ${a}`);
  await upload();
  // Names differ only by the second in which a run begins.
  await box.run('sleep 1');
  const newest = await upload();
  expect(await list()).toEqual([whole, newest]);
});

it('deletes old backups beside a folder that it may not read', async () => {
  await box.run(`mkdir -p disk/lost+found disk/${ofYear(2002)}; chmod 0 disk/lost+found`);
  const env = {
    RCLONE_CONFIG_DISK_TYPE: 'local',
    BACKUP_REMOTE: `disk:${box.dir}/disk`,
    BACKUP_KEEP: '1',
  };
  const output = await box.run('setpriv --bounding-set -all tgcache-backup $CONNECT', env);
  await box.run('rmdir disk/lost+found');
  expect(output).toContain(`Deleted disk:${box.dir}/disk/${ofYear(2002)}`);
});
