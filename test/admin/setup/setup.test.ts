import * as fs from 'node:fs';
import { describe, expect, it } from 'vitest';
import { spareId } from '../../../src/admin/setup/identity.js';
import type { SetupRequest } from '../../../src/admin/setup/machine.js';
import { chooseMemory, diskWarnings } from '../../../src/admin/setup/sizes.js';
import { compiled } from '../../harness/processes/shared/compiled.js';
import { FakeMachine, GiB, hosts, member } from './fake-machine.js';

const secrets = { password: `it's a "$pass" \\ #1`, clusterSecret: 'a-secret-of-the-nodes' };
const token = { hosts, ...secrets, tls: null, settings: {} };
const example = (name: string) => fs.readFileSync(compiled(`../examples/systemd/${name}`), 'utf8');

describe('the first machine', () => {
  it('gets a user, the unit, valid settings and private secrets, and is started', async () => {
    const machine = new FakeMachine('10.0.0.2');
    const { token } = await machine.setup.run({ hosts });

    const { id, clientListen, initialCluster, settings } = machine.config;
    expect([id, clientListen.host, initialCluster.length]).toEqual(['n2', '10.0.0.2', 3]);
    expect(settings.number('memory-limit')).toBe(3 * GiB);
    expect(settings.get('backup-dir')).toBe(machine.paths.backups);
    expect(settings.get('requirepass')).toBe(token.password);
    expect(token.password).toMatch(/^[0-9a-f]{48}$/);
    expect(token.clusterSecret).not.toBe(token.password);
    expect(machine.files()['tgcache.service']).toBe(example('tgcache.service'));
    const { secrets: file, config, configDir } = machine.paths;
    const modes = [file, config, configDir].map((each) => fs.statSync(each).mode & 0o777);
    expect(modes).toEqual([0o600, 0o644, 0o755]);
    expect(machine.commands).toEqual([
      'useradd --system --shell /usr/sbin/nologin tgcache',
      'systemctl daemon-reload',
      'systemctl enable --now tgcache',
    ]);
    expect(machine.lines.join()).not.toMatch(/[0-9a-f]{48}|Warning/);
  });

  it('keeps secrets and a unit that the operator has put there', async () => {
    const machine = new FakeMachine();
    const lines = [
      "# Ours\nTGCACHE_REQUIREPASS='a #b'",
      'TGCACHE_CLUSTER_SECRET=0123456789#abcdef',
    ];
    machine.write('/etc/tgcache/secrets', lines.join('\n'));
    machine.write('/etc/systemd/system/tgcache.service', 'ours');
    const before = machine.files();
    const result = await machine.setup.run({ hosts });
    expect(result.token).toMatchObject({
      hosts,
      password: 'a #b',
      clusterSecret: '0123456789#abcdef',
    });
    expect(machine.files()).toMatchObject(before);
    expect(fs.statSync(machine.paths.secrets).mode & 0o777).toBe(0o600);
  });

  it('uses an existing group for the user', async () => {
    const machine = new FakeMachine();
    machine.hasGroup = true;
    await machine.setup.run({ hosts });
    expect(machine.commands[0]).toMatch(/^useradd .* --gid tgcache tgcache$/);
  });

  it.each<[string, (machine: FakeMachine) => unknown]>([
    ['10.0.0.3 already runs a node', (machine) => machine.openPorts.push('10.0.0.3:17001')],
    ["holds a cluster's data", (machine) => machine.write('/var/lib/tgcache/log', '')],
    ["example's value", (machine) => machine.write('/etc/tgcache/secrets', example('secrets'))],
    ["doesn't set both", (machine) => machine.write('/etc/tgcache/secrets', '')],
    ['needs systemd', ({ paths }) => fs.rmdirSync(paths.of('/run/systemd/system'))],
    ['needs node in', ({ paths }) => fs.rmSync(paths.of('/usr/bin/node'))],
    [
      "which the service can't read",
      (machine) => {
        machine.write('/tmp/node', '');
        fs.mkdirSync(machine.paths.of('/usr/sbin'));
        fs.symlinkSync(machine.paths.of('/tmp/node'), machine.paths.of('/usr/sbin/node'));
      },
    ],
  ])('is left alone with the message "%s"', async (reason, prepare) => {
    const machine = new FakeMachine();
    prepare(machine);
    await machine.expectRefusal({ hosts }, reason);
  });

  it('can be set up again after useradd has failed', async () => {
    const machine = new FakeMachine();
    machine.failing = 'useradd';
    await expect(machine.setup.run({ hosts })).rejects.toThrow('run the same command again');
    machine.failing = null;
    expect((await machine.setup.run({ hosts })).hasStarted).toBe(true);
  });

  it('accepts a freshly formatted data disk', async () => {
    const machine = new FakeMachine();
    machine.write('/var/lib/tgcache/lost+found/file', '');
    expect((await machine.setup.run({ hosts })).hasStarted).toBe(true);
  });

  it('prints the files without the secrets in a dry run, even for another machine', async () => {
    const machine = new FakeMachine('10.9.9.9');
    fs.rmdirSync(machine.paths.of('/run/systemd/system'));
    await machine.setup.dryRun({ token, address: '10.0.0.3' });
    expect(machine.lines.join('\n')).toMatch(/HIDDEN.*^id: n3$.*^ExecStart/ms);
    expect(machine.lines.join()).not.toContain(secrets.clusterSecret);
    expect([machine.files(), machine.commands]).toEqual([{}, []]);
  });
});

describe('a repeated run', () => {
  it.each([{ hosts }, {}, { token, address: '10.0.0.1', memoryBytes: GiB }])(
    'returns the token, and neither changes a file nor starts a stopped node (%#)',
    async (request) => {
      const machine = new FakeMachine();
      await machine.setup.run({ token, memoryBytes: GiB });
      const before = [machine.files(), [...machine.commands]];
      const result = await machine.setup.run(request);
      expect(result).toEqual({ token: token, hasStarted: false });
      expect([machine.files(), machine.commands]).toEqual(before);
    },
  );

  it.each<[string, SetupRequest]>([
    ['is for the cluster of', { hosts: [...hosts].reverse() }],
    ['different secrets', { token }],
    ['is for the machine 10.0.0.1', { hosts, address: '10.0.0.2' }],
    ['edit memory-limit', { hosts, memoryBytes: GiB }],
    ['edit maxkeys', { hosts, settings: { maxkeys: '5' } }],
    ['turns TLS on', { hosts, isPlain: true }],
  ])('refuses other arguments with "%s"', async (reason, request) => {
    const machine = new FakeMachine();
    await machine.setup.run({ hosts });
    await machine.expectRefusal(request, reason);
  });

  it.each([
    'initial-cluster: n2=10.0.0.2:17001,n1=10.0.0.1:17001,n3=10.0.0.3:17001',
    'join: 10.0.0.4:17001,10.0.0.3:17001,10.0.0.2:17001',
  ])('makes no token that would hand out wrong IDs for %s', async (line) => {
    const machine = new FakeMachine();
    await machine.setup.run({ hosts });
    const text = machine.files()['node.yaml']!.replace(/^initial-cluster.*/m, line);
    machine.write('/etc/tgcache/node.yaml', text);
    await machine.expectRefusal({}, "members that setup didn't write");
  });

  it("doesn't add a service for a node that something else runs", async () => {
    const machine = new FakeMachine();
    await machine.setup.run({ hosts });
    fs.rmSync(machine.paths.unit);
    machine.write('/var/lib/tgcache/log', '');
    const before = [machine.files(), [...machine.commands]];
    expect((await machine.setup.run({})).hasStarted).toBe(false);
    expect([machine.files(), machine.commands]).toEqual(before);

    fs.rmSync(machine.paths.data, { recursive: true });
    expect((await machine.setup.run({})).hasStarted).toBe(true);
  });

  it('refuses a clone, and names both addresses', async () => {
    const [first, clone] = [new FakeMachine(), new FakeMachine('10.0.0.2')];
    await first.setup.run({ token });
    fs.cpSync(first.paths.of('/etc'), clone.paths.of('/etc'), { recursive: true });
    const reason = "10.0.0.1, which isn't this machine (its addresses are 192.0.2.1, 10.0.0.2)";
    await clone.expectRefusal({ token }, reason);
  });
});

describe("a machine's place in the cluster", () => {
  const named = ['one', 'two', 'three'];
  const names = { one: ['10.0.0.1'], two: ['10.0.0.2'], three: ['10.0.0.3'] };

  it.each([
    [['10.0.0.2'], 'two'],
    [['127.0.1.1'], '10.0.0.2'],
    [['fe80::1', '10.0.0.2'], '10.0.0.2'],
  ])('is found by a name for %j, and it listens on %s', async (two, listenHost) => {
    const machine = new FakeMachine('10.0.0.2', { ...names, two });
    await machine.setup.run({ hosts: named });
    const { id, peerListen, peerAdvertise } = machine.config;
    expect([id, peerListen.host, peerAdvertise.host]).toEqual(['n2', listenHost, 'two']);
  });

  it('is a listed name, and not a spare, if --address is what that name resolves to', async () => {
    const machine = new FakeMachine('10.0.0.2', names);
    await machine.setup.run({ token: { ...token, hosts: named }, address: '10.0.0.2' });
    expect(machine.config.id).toBe('n2');
  });

  it.each<[string, SetupRequest]>([
    ["this machine isn't among", { hosts: ['10.0.0.7', 'two', 'three'] }],
    ["10.0.0.2 isn't this machine", { token, address: '10.0.0.2' }],
    ['choose one with --address', { hosts: ['192.0.2.1', 'one', 'two'] }],
    ["tow can't be resolved", { hosts: ['one', 'tow', 'three'] }],
    ['two and 10.0.0.2 are the same machine', { hosts: ['one', 'two', '10.0.0.2'] }],
    ['use --token to join', {}],
    ['exceeds this machine', { hosts, memoryBytes: 5 * GiB }],
    ['cluster-secret', { token: { ...token, clusterSecret: 'short' } }],
  ])('is refused with "%s"', (reason, request) =>
    new FakeMachine('10.0.0.1', names).expectRefusal(request, reason),
  );

  it('is a spare only once the cluster has formed', async () => {
    const machine = new FakeMachine('fd00::4');
    machine.greetings = { '10.0.0.2': member({ clusterId: null }) };
    await machine.expectRefusal({ token }, "hasn't formed yet");
    machine.greetings['10.0.0.3'] = member();
    await machine.setup.run({ token });
    expect(machine.config).toMatchObject({ id: 'n-fd00--4', isSpare: true, initialCluster: [] });
    expect((await machine.setup.run({})).token).toEqual(token);
  });

  it('has a valid ID of its own, however long its name is', () => {
    const ids = ['a', 'b'].map((last) => spareId(`${'long.'.repeat(20)}${last}`));
    expect(new Set(ids.filter((id) => id.length <= 64)).size).toBe(2);
  });
});

describe('sizes', () => {
  it.each([
    [0.45, 256, true, 56],
    [1, 512, true, 256],
    [3, 2048, true, 1450],
    [5, 4096, false, 2883],
  ])('gives a machine with %d GiB a limit of %d MiB', (machine, limit, isSmall, data) => {
    const { limitBytes, hasSmallReserve, dataBytes } = chooseMemory(machine * GiB);
    const inMiB = [limitBytes, dataBytes].map((bytes) => Math.floor(bytes / 2 ** 20));
    expect([...inMiB, hasSmallReserve]).toEqual([limit, data, isSmall]);
  });

  it('warns about a small disk', async () => {
    const machine = new FakeMachine();
    machine.freeBytes = 20 * GiB;
    await machine.setup.run({ hosts });
    expect(machine.lines.join()).toContain('data and backups need up to 20.3 GiB');
  });

  it('checks a separate disk for backups by itself', () => {
    const data = { device: 1, freeBytes: 7 * GiB };
    const warningsWith = (freeBytes: number) =>
      diskWarnings(GiB, 3, { data, backups: { device: 2, freeBytes } });
    expect(warningsWith(4 * GiB)).toEqual([]);
    expect(warningsWith(3 * GiB)).toEqual([expect.stringContaining('its backups need')]);
  });
});
