import * as fs from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import type { SetupRequest } from '../../../src/admin/setup/machine.js';
import { isIssuedBy } from '../../../src/certificates/authority.js';
import { FakeMachine, hosts, member } from './fake-machine.js';

/** Setup is interrupted instead of writing one more file than this. */
const disk = vi.hoisted(() => ({ writesLeft: Number.POSITIVE_INFINITY }));
vi.mock('../../../src/settings/replace-file.js', async (original) => {
  const real = await original<typeof import('../../../src/settings/replace-file.js')>();
  const replaceFile: typeof real.replaceFile = (...args) => {
    if (disk.writesLeft-- <= 0) throw new Error('interrupted');
    real.replaceFile(...args);
  };
  return { replaceFile };
});

const otherHosts = ['10.0.1.1', '10.0.1.2', '10.0.1.3'];
const newToken = async (request: SetupRequest = {}) =>
  (await new FakeMachine().setup.run({ hosts, ...request })).token;

function backupOn(machine: FakeMachine): string {
  machine.write('/srv/old.backup', 'the keys');
  return machine.paths.of('/srv/old.backup');
}

describe('the permit for an empty cluster', () => {
  it('is only left by the list of machines, and only once', async () => {
    const [first, second] = [new FakeMachine(), new FakeMachine('10.0.0.2')];
    const { token } = await first.setup.run({ hosts });
    await second.setup.run({ token });
    expect([first.data, second.data]).toEqual([['founding-permit'], []]);
    expect([first.config.isFromSetup, second.config.isFromSetup]).toEqual([true, true]);

    fs.rmSync(first.paths.data, { recursive: true });
    for (const request of [{ hosts }, { token }, {}]) await first.setup.run(request);
    expect([first.data, first.questions]).toEqual([[], []]);
  });

  it.each(['fresh', 'set up'])(
    'is left on a %s machine that starts afresh, after a question',
    async (state) => {
      const [token, machine] = [await newToken(), new FakeMachine()];
      if (state === 'set up') await machine.setup.run({ token });
      machine.greetings = { '10.0.0.2': member({ clusterId: null }), '10.0.0.3': member() };
      await machine.expectRefusal({ hosts, token }, '10.0.0.3 still belongs to a cluster');
      delete machine.greetings['10.0.0.3'];
      machine.agrees = false;
      await machine.expectRefusal({ hosts, token }, 'nothing was changed');
      machine.agrees = true;
      expect(await machine.setup.run({ hosts, token })).toEqual({ token, hasStarted: true });
      expect(machine.data).toEqual(['founding-permit']);
      expect(machine.questions.at(-1)).toContain('all nodes and spares of the old cluster gone');
    },
  );

  it('is left for another shard, which shares the secrets and the CA', async () => {
    const old = await newToken({ settings: { 'shard-name': 'a', maxkeys: '5' } });
    const machine = new FakeMachine('10.0.1.1');
    machine.greetings = { '10.0.0.1': member() };
    const settings = { 'shard-name': 'b' };
    const { token } = await machine.setup.run({ hosts: otherHosts, token: old, settings });
    expect(token).toEqual({ ...old, hosts: otherHosts, settings: { ...settings, maxkeys: '5' } });
    expect([machine.data, machine.questions]).toEqual([['founding-permit'], []]);
  });

  it.each([{}, { 'shard-name': 'a' }])(
    "isn't left at other addresses while the token's cluster may be running (%j)",
    async (settings) => {
      const token = await newToken({ settings });
      const machine = new FakeMachine('10.0.0.4');
      const request = { hosts: ['10.0.0.4'], token, settings };
      machine.greetings = { '10.0.0.1': member() };
      await machine.expectRefusal(request, '10.0.0.1 still belongs to a cluster');
      machine.greetings = {};
      await machine.setup.run(request);
      expect(machine.questions).toEqual([expect.stringContaining('an empty cluster')]);
    },
  );
});

describe('--restore', () => {
  it('copies the backup, and keeps the secrets and the CA at new addresses', async () => {
    const [old, machine] = [
      await newToken({ names: ['cache.example'] }),
      new FakeMachine('10.0.1.2'),
    ];
    const request = { hosts: otherHosts, token: old, restore: backupOn(machine) };
    machine.greetings = { '10.0.0.3': member() };
    await machine.expectRefusal(request, '10.0.0.3 still belongs to a cluster');
    machine.greetings = { '10.0.0.3': 'the cluster-secret does not match' };

    expect((await machine.setup.run(request)).token).toEqual({ ...old, hosts: otherHosts });
    expect(machine.data).toEqual(['founding-backup']);
    expect(fs.readFileSync(`${machine.paths.data}/founding-backup`, 'utf8')).toBe('the keys');
    expect(machine.questions).toEqual([expect.stringContaining('the 7 keys')]);
  });

  it.each(['fresh', 'set up'])('never touches the data of a %s machine', async (state) => {
    const [token, machine] = [await newToken(), new FakeMachine()];
    if (state === 'set up') await machine.setup.run({ token });
    await machine.enterCluster();
    await machine.expectRefusal({ token, restore: backupOn(machine) }, "holds a cluster's data");
  });

  it.each(['fresh', 'set up'])("asks a %s machine for the backup's password", async (state) => {
    const [token, machine] = [await newToken(), new FakeMachine()];
    if (state === 'set up') await machine.setup.run({ token });
    const request = { token, restore: backupOn(machine) };
    machine.backup = { acceptsPassword: (password) => password === 'current' };
    machine.typedPassword = 'wrong';
    await machine.expectRefusal(request, "isn't the backup's password");
    machine.typedPassword = 'current';
    expect((await machine.setup.run(request)).token).toEqual({ ...token, password: 'current' });
    expect(machine.config.settings.get('requirepass')).toBe('current');
  });

  it('accepts a password that is newer than the backup, if that will replace it', async () => {
    const [token, machine] = [await newToken(), new FakeMachine()];
    machine.backup = { acceptsPassword: () => false, takesConfiguredPassword: true };
    machine.typedPassword = 'newer';
    const result = await machine.setup.run({ token, restore: backupOn(machine) });
    expect([result.token.password, machine.questions[0]]).toEqual([
      'newer',
      expect.stringContaining('will replace'),
    ]);
  });
});

describe.each<[string, (machine: FakeMachine) => Promise<SetupRequest>, string[]]>([
  ['founding', async () => ({ hosts }), ['founding-permit']],
  ['joining', async () => ({ token: await newToken() }), []],
  [
    'restoring',
    async (machine) => ({ token: await newToken(), restore: backupOn(machine) }),
    ['founding-backup'],
  ],
  [
    'replacing the secrets',
    async (machine) => {
      await machine.setup.run({ token: await newToken() });
      return { replacesSecrets: true };
    },
    [],
  ],
])('%s', (_, prepare, data) => {
  async function expectRepeatFinishes(machine: FakeMachine, request: SetupRequest) {
    const { token, hasStarted } = await machine.setup.run(request);
    const files = machine.files();
    const names = 'ca.crt ca.key node.crt node.key node.yaml secrets tgcache.service';
    expect([hasStarted, Object.keys(files).sort().join(' '), machine.data]).toEqual([
      true,
      names,
      data,
    ]);
    expect(isIssuedBy(files['node.crt']!, token.tls!.authority!.certificate)).toBe(true);
    expect(await machine.certificateProblems(machine.config)).toEqual([]);
    expect((await machine.setup.run({})).token).toEqual(token);
    expect(machine.commands.filter((each) => each.startsWith('useradd'))).toHaveLength(1);
    expect(machine.commands.at(-1)).toBe('systemctl enable --now tgcache');
  }

  it('can be repeated after an interruption at any file', async () => {
    for (let writes = 0; ; writes++) {
      const machine = new FakeMachine();
      const request = await prepare(machine);
      disk.writesLeft = writes;
      const error = await machine.setup.run(request).then(
        () => null,
        (each: Error) => each.message,
      );
      disk.writesLeft = Number.POSITIVE_INFINITY;
      if (error === null) return expect(writes).toBeGreaterThanOrEqual(6);
      expect(error).toBe('interrupted');
      await expectRepeatFinishes(machine, request);
    }
  });

  it.each(['id -u', 'systemctl daemon-reload', 'systemctl enable'])(
    'can be repeated after %s fails',
    async (step) => {
      const machine = new FakeMachine();
      const request = await prepare(machine);
      machine.failing = step;
      await expect(machine.setup.run(request)).rejects.toThrow('run the same command again');
      machine.failing = null;
      await expectRepeatFinishes(machine, request);
    },
  );
});
