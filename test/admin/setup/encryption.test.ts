import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { SetupRequest } from '../../../src/admin/setup/machine.js';
import { newAuthority } from '../../../src/admin/setup/machine-certificates.js';
import { parseSettings } from '../../../src/admin/setup/passed-settings.js';
import { formatToken } from '../../../src/admin/setup/token.js';
import {
  isIssuedBy,
  issueCertificate,
  readCertificate,
  type Subject,
} from '../../../src/certificates/authority.js';
import { FakeMachine, hosts, member } from './fake-machine.js';

const certificateOf = (machine: FakeMachine) => machine.files()['node.crt']!;
const hostsIn = (machine: FakeMachine) =>
  readCertificate(certificateOf(machine)).hosts.slice(0, -3);
const tlsOnly = member({ clientTlsAddress: '10.0.0.2:7001' });

async function firstMachine(request: SetupRequest = {}) {
  const machine = new FakeMachine();
  return { machine, token: (await machine.setup.run({ hosts, ...request })).token };
}

function addLines(machine: FakeMachine, ...lines: string[]): void {
  const kept = machine.files()['node.yaml']!.split('\n');
  const isReplaced = (line: string) =>
    lines.some((each) => each.startsWith(`${line.split(':')[0]}:`));
  machine.write(
    '/etc/tgcache/node.yaml',
    [...kept.filter((line) => !isReplaced(line)), ...lines].join('\n'),
  );
}

async function ownFiles(machine: FakeMachine, subject: Partial<Subject> = {}) {
  const authority = await newAuthority();
  const wanted = { kind: 'node', name: 'n1', hosts: ['10.0.0.1'], ...subject } as const;
  const { certificate, privateKey } = await issueCertificate(authority, wanted, new Date(), 90);
  const texts = { cacert: authority.certificate, cert: certificate, key: privateKey };
  // Windows programs save them like this.
  for (const [name, text] of Object.entries(texts)) {
    machine.write(`/srv/${name}`, `\ufeff${text.replaceAll('\n', '\r\n')}`);
  }
  const { paths } = machine;
  return {
    cacert: paths.of('/srv/cacert'),
    cert: paths.of('/srv/cert'),
    key: paths.of('/srv/key'),
  };
}

describe("setup's own CA", () => {
  it('certifies each machine for a century, and all ports require TLS', async () => {
    const { machine: first, token } = await firstMachine({ names: ['cache.example'] });
    const second = new FakeMachine('10.0.0.2');
    await second.setup.run({ token });

    expect(hostsIn(second)).toEqual(['10.0.0.2', 'cache.example']);
    expect(readCertificate(certificateOf(second)).name).toBe('n2');
    expect(isIssuedBy(certificateOf(second), first.files()['ca.crt']!)).toBe(true);
    for (const name of ['ca.crt', 'node.crt']) {
      const until = new Date(new X509Certificate(second.files()[name]!).validTo);
      expect(until.getFullYear() - new Date().getFullYear()).toBeGreaterThanOrEqual(99);
    }
    const { settings, clientListen, clientTlsListen } = second.config;
    expect(clientTlsListen).toEqual(clientListen);
    const names = ['tls-replication', 'http-tls', 'tls-auth-clients'];
    expect(names.map((name) => settings.get(name))).toEqual(['yes', 'yes', 'no']);
    const { caKey, key, caCertificate } = second.paths;
    const modes = [caKey, key, caCertificate].map((file) => fs.statSync(file).mode & 0o777);
    expect(modes).toEqual([0o600, 0o600, 0o644]);
    expect(formatToken((await second.setup.run({})).token)).toBe(formatToken(token));
  });

  it('adds a name by replacing only the certificate', async () => {
    const { machine } = await firstMachine({ names: ['one.example'] });
    const { 'node.crt': _, ...others } = machine.files();
    const commands = [...machine.commands];
    const { token } = await machine.setup.run({ names: ['two.example'] });

    expect(hostsIn(machine)).toEqual(['10.0.0.1', 'one.example', 'two.example']);
    expect(token.tls?.names).toEqual(['one.example', 'two.example']);
    expect([machine.files(), machine.commands]).toMatchObject([others, commands]);
    expect(await machine.certificateProblems(machine.config)).toEqual([]);
  });

  it("doesn't overwrite another CA's files", async () => {
    const machine = new FakeMachine();
    machine.write('/etc/tgcache/node.key', 'ours');
    await machine.expectRefusal({ hosts }, 'node.key is in the way');
  });

  it('is replaced after a leak, with the secrets, while the data stays', async () => {
    const { machine: first, token: leaked } = await firstMachine({ names: ['cache.example'] });
    const second = new FakeMachine('10.0.0.2');
    await second.setup.run({ token: leaked });
    await second.enterCluster();
    fs.appendFileSync(second.paths.secrets, 'TGCACHE_LOGLEVEL=debug\n');
    first.agrees = false;
    await first.expectRefusal({ replacesSecrets: true }, 'nothing was changed');
    first.agrees = true;

    const { token } = await first.setup.run({ replacesSecrets: true });
    await second.expectRefusal({ token }, 'different secrets');
    expect((await second.setup.run({ token, replacesSecrets: true })).token).toEqual(token);
    const text = Object.values(second.files()).join();
    for (const secret of [
      leaked.password,
      leaked.clusterSecret,
      leaked.tls!.authority!.privateKey,
    ]) {
      expect(text).not.toContain(secret);
    }
    expect(isIssuedBy(certificateOf(second), token.tls!.authority!.certificate)).toBe(true);
    expect([hostsIn(second), second.data]).toEqual([['10.0.0.2', 'cache.example'], ['identity']]);
    expect(second.config.settings.get('loglevel')).toBe('debug');
    expect(second.commands.slice(-3)[0]).toBe('systemctl stop tgcache');
  });
});

describe("an operator's CA", () => {
  it('is needed on every machine, and never enters the token', async () => {
    const machine = new FakeMachine();
    const { token } = await machine.setup.run({ hosts, certificateFiles: await ownFiles(machine) });
    expect(token.tls).toEqual({ names: [], authority: null });
    expect(Object.keys(machine.files())).not.toContain('ca.key');
    expect(await machine.certificateProblems(machine.config)).toEqual([]);
    await new FakeMachine('10.0.0.2').expectRefusal({ token }, 'needs --cacert, --cert and --key');
  });

  it.each<[string, Partial<Subject>]>([
    ['not valid for the advertised address 10.0.0.1', { hosts: ['10.0.0.2'] }],
    ['Add the URI tgcache://node/n1', { name: 'n2' }],
  ])('is refused with "%s"', async (reason, subject) => {
    const machine = new FakeMachine();
    await machine.expectRefusal(
      { hosts, certificateFiles: await ownFiles(machine, subject) },
      reason,
    );
  });

  it("is refused with the operator's own file name if the files are mixed up", async () => {
    const machine = new FakeMachine();
    const files = await ownFiles(machine);
    const certificateFiles = { ...files, key: files.cert };
    await machine.expectRefusal(
      { hosts, certificateFiles },
      `${files.cert} contains no private key`,
    );
  });
});

describe('a machine that would be less protected than its cluster', () => {
  const plainToken = async () => (await firstMachine({ isPlain: true })).token;

  it('is refused if a member uses TLS, or refuses the greeting', async () => {
    const [token, machine] = [await plainToken(), new FakeMachine('10.0.0.3')];
    machine.greetings = { '10.0.0.2': member({ clientTlsAddress: '10.0.0.2:7002' }) };
    await machine.expectRefusal({ token }, 'this one would serve plain text');
    machine.greetings = { '10.0.0.1': member(), '10.0.0.2': 'this port requires TLS' };
    await machine.expectRefusal(
      { token },
      "10.0.0.2 doesn't accept this one (this port requires TLS)",
    );
    machine.greetings = { '10.0.0.1': member() };
    expect((await machine.setup.run({ token })).hasStarted).toBe(true);
  });

  it("can't use --no-tls", async () => {
    const { token } = await firstMachine();
    await new FakeMachine('10.0.0.2').expectRefusal({ token, isPlain: true }, 'omit --no-tls');
  });

  it('needs a new token once the members require certificates', async () => {
    const { machine: first, token: old } = await firstMachine();
    addLines(first, 'tls-auth-clients: yes');
    const machine = new FakeMachine('10.0.0.3');
    machine.greetings = { '10.0.0.2': tlsOnly };
    machine.clientRefusal = 'ERR this port requires a client certificate';
    await machine.expectRefusal(
      { token: old },
      "requires a client certificate, but this one wouldn't",
    );
    await machine.setup.run({ token: (await first.setup.run({})).token });
    expect(machine.config.settings.get('tls-auth-clients')).toBe('yes');
  });

  it('needs certificates once TLS has been added by hand', async () => {
    const { machine: first } = await firstMachine({ isPlain: true });
    addLines(first, 'tls-port: 7002', 'client-listen: 10.0.0.1:0', 'tls-replication: optional');
    addLines(first, 'tls-ca-cert-file: a', 'tls-cert-file: b', 'tls-key-file: c');
    const { token } = await first.setup.run({});
    const machine = new FakeMachine();
    await machine.expectRefusal({ token }, 'needs --cacert');

    await machine.setup.run({ token, certificateFiles: await ownFiles(machine) });
    const { settings, clientListen, clientTlsListen } = machine.config;
    expect(clientTlsListen).toEqual(clientListen);
    expect([settings.get('tls-auth-clients'), settings.get('tls-replication')]).toEqual([
      'yes',
      'yes',
    ]);
  });
});

describe('--set', () => {
  it.each([true, false])('gives every machine the shared settings (plain: %s)', async (isPlain) => {
    const settings = parseSettings(['evict-prefixes=page: #x', 'maxmemory=1gb', 'io-processes=2']);
    const { machine: first, token } = await firstMachine({ settings, isPlain });
    expect(first.lines.join('\n')).toMatch(
      /evicts only keys under page: #x.*Only this machine gets io-processes/s,
    );
    const second = new FakeMachine('10.0.0.2');
    await second.setup.run({ token });
    const valuesOn = ({ config }: FakeMachine) =>
      Object.keys(settings).map((name) => config.settings.get(name));
    expect(valuesOn(first)).toEqual(['page: #x', '1073741824', '2']);
    expect(valuesOn(second)).toEqual(['page: #x', '1073741824', '0']);
    expect((await first.setup.run({ hosts, settings })).token).toEqual(token);
  });

  it.each(['page:', 'null', '007', '$& $1', 'é"\\', '', 'a\nspare: yes'])(
    'keeps the text %j',
    async (text) => {
      const settings = { 'evict-prefixes': text };
      const { machine } = await firstMachine({ settings, isPlain: true });
      expect(machine.config.settings.requested('evict-prefixes')).toBe(text);
    },
  );

  it.each([
    ['requirepass=hush', 'is a secret'],
    ['memory-limit=1gb', 'use --memory'],
    ['restore-from=a', 'use --restore'],
    ['maxmemori=1', 'unknown setting'],
  ])('refuses %s', (text, reason) => {
    expect(() => parseSettings([text])).toThrow(reason);
  });

  it.each([{ maxkeys: 'many' }, { 'evict-prefixes': 'page:*' }])(
    'refuses the value in %j',
    (settings) => new FakeMachine().expectRefusal({ hosts, settings }, '--set: '),
  );

  it("leaves the token of a cluster from 0.15.0 in that release's form", async () => {
    const { machine } = await firstMachine({ isPlain: true });
    const printed = async () => formatToken((await machine.setup.run({})).token);
    expect(await printed()).toMatch(/^tgcache1_/);
    addLines(machine, 'from-setup: no', 'evict-prefixes: "page:"');
    expect(await printed()).toMatch(/^tgcache1_/);
  });
});
