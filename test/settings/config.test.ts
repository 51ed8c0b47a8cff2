import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { TgError } from '../../src/errors.js';
import { formatHostPort, isLoopback, readHostPort } from '../../src/net/host-port.js';
import { nodeConfig } from '../../src/settings/node-config.js';
import { type Given, Settings } from '../../src/settings/settings.js';
import { readConfigFile } from '../../src/settings/settings-file.js';
import { settingsTable } from '../../src/settings/settings-table.js';
import { parseSet, readEnvironment } from '../../src/settings/sources.js';

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-config-'));
afterAll(() => rmSync(dir, { recursive: true }));

function file(text: string): string {
  const name = path.join(dir, `${Math.random().toString(36).slice(2)}.yaml`);
  writeFileSync(name, text);
  return name;
}

function refusal(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    expect(error).toBeInstanceOf(TgError);
    expect((error as TgError).code).toBe('BAD_CONFIG');
    expect((error as TgError).message).not.toContain('\n');
    return (error as TgError).message;
  }
  throw new Error('was not refused');
}

const flag = (name: string, value: string): Given => ({ name, value, from: `--${name}` });
const basics = [flag('id', 'n1'), flag('data-dir', 'data')];
const withSet = (...texts: string[]) => new Settings(texts.map(parseSet));
function notesOf(settings: Settings): string[] {
  const notes: string[] = [];
  settings.onNote(({ text }) => notes.push(text));
  return notes;
}

describe('the port for TLS', () => {
  const tls = ['tls-cert-file=a', 'tls-key-file=b', 'tls-ca-cert-file=c'].map(parseSet);
  const listening = (...given: Given[]) => {
    const config = nodeConfig([...basics, ...tls, ...given]);
    const { clientListen, clientTlsListen, clientAdvertise, clientTlsAdvertise, peerListen } =
      config;
    return [clientListen, clientTlsListen, clientAdvertise, clientTlsAdvertise, peerListen].map(
      (address) => address && `${address.host}:${address.port}`,
    );
  };
  const local = (port: number) => `127.0.0.1:${port}`;

  it('is beside the plain one, or replaces it', () => {
    const beside = [local(7001), local(7443), local(7001), local(7443), local(17001)];
    expect(listening(parseSet('tls-port=7443'))).toEqual(beside);
    const alone = [local(7443), local(7443), local(7443), local(7443), local(17443)];
    const same = flag('client-listen', local(7443));
    expect(listening(parseSet('tls-port=7443'), same)).toEqual(alone);
    const zero = flag('client-listen', '127.0.0.1:0');
    expect(listening(parseSet('tls-port=7443'), zero)).toEqual(alone);
  });

  it('has an advertised address of its own', () => {
    const named = flag('client-tls-advertise', 'cache.example:443');
    const [, , plain, secure] = listening(parseSet('tls-port=7443'), named);
    expect([plain, secure]).toEqual([local(7001), 'cache.example:443']);
    expect(refusal(() => listening(named))).toMatch('client-tls-advertise needs tls-port');
  });
});

describe('the table of settings', () => {
  it('has defaults that are valid and that CONFIG GET prints as they are', () => {
    const settings = new Settings();
    for (const setting of settingsTable) {
      expect(setting.schema.parse(setting.default), setting.name).toBe(setting.default);
      expect(settings.redisValue(setting.name), setting.name).toBe(setting.default);
      expect(setting.doc.length, setting.name).toBeGreaterThan(3);
    }
    expect(settings.list()).toEqual(settingsTable.map(({ name }) => name));
  });

  it('has each name once, and shares exactly the settings that concern the whole cluster', () => {
    const names = settingsTable.map(({ name }) => name);
    expect(new Set(names).size).toBe(names.length);
    expect(settingsTable.filter((s) => s.clusterWide).map(({ name }) => name)).toEqual([
      'maxmemory',
      'command-memory-limit',
      'command-work-limit',
      'maxkeys',
      'maxmemory-policy',
      'evict-prefixes',
      'keep-prefixes',
      'evictable-queues',
      'databases',
      'default-ttl',
      'max-ttl',
      'cluster-enabled',
      'verify-interval',
      'replace-after',
    ]);
  });

  it('knows each setting with its default', () => {
    const settings = new Settings();
    expect(settings.get('election-timeout-ms')).toBe('1000');
    expect(settings.get('heartbeat-interval-ms')).toBe('100');
    expect(settings.get('snapshot-threshold-bytes')).toBe(String(64 * 1024 * 1024));
    expect(settings.get('max-staleness-ms')).toBe('5000');
    expect(settings.get('durability')).toBe('fsync');
    expect(settings.get('read-consistency')).toBe('linearizable');
    expect(settings.get('follower-writes')).toBe('auto');
    expect(settings.get('maxmemory-policy')).toBe('reloadable-tlru');
    expect(settings.get('proto-max-bulk-len')).toBe(String(512 * 1024 * 1024));
  });
});

describe('values', () => {
  it.each([
    ['0', '0'],
    ['100', '100'],
    ['100b', '100'],
    ['1k', '1000'],
    ['1kb', '1024'],
    ['2m', '2000000'],
    ['100mb', '104857600'],
    ['1gb', '1073741824'],
    ['1GB', '1073741824'],
    ['512 MB', '536870912'],
    ['512Mi', '536870912'],
    ['1GiB', '1073741824'],
    ['1_000_000', '1000000'],
    ['1.073741824e+09', '1073741824'],
  ])("reads maxmemory %s as Redis' units mean it: %s bytes", (text, bytes) => {
    expect(withSet(`maxmemory=${text}`).get('maxmemory')).toBe(bytes);
  });

  it.each([
    'maxmemory=-1',
    'maxmemory=1.5gb',
    'maxmemory=1tb',
    'maxmemory=',
    'maxmemory=9999999999999999999',
    'maxclients=0',
    'maxclients=many',
    'timeout=1e3',
    'maxmemory-policy=lru',
    'maxmemory=5 minutes',
    'maxclients=5m',
    'timeout=5M',
    'timeout=500ms',
    'protected-mode=maybe',
    'durability=never',
    'client-output-buffer-limit=normal 1 2',
    'client-output-buffer-limit=other 1 2 3',
    'notify-keyspace-events=KEy',
    'aclfile=users.acl',
    'tls-port=70000',
    'tls-protocols=SSLv3',
    'tls-cluster=yes',
  ])('refuses %s with one line that names flag and setting', (text) => {
    const name = text.slice(0, text.indexOf('='));
    expect(refusal(() => withSet(text))).toMatch(
      new RegExp(`^--set ${name}: ${name} (must|is|has|Wrong|Invalid)`),
    );
  });

  it.each([
    ['timeout', '5m', '300'],
    ['default-ttl', '1 h', '3600'],
    ['max-ttl', '7d', '604800'],
    ['max-staleness-ms', '30s', '30000'],
    ['slowlog-log-slower-than', '10ms', '10000'],
    ['slowlog-log-slower-than', '-1', '-1'],
    ['protected-mode', 'off', 'no'],
    ['protected-mode', 'True', 'yes'],
    ['latency-tracking', 'ON', 'yes'],
    ['latency-tracking', 'false', 'no'],
  ])('reads %s %s as %s', (name, text, value) => {
    expect(withSet(`${name}=${text}`).get(name)).toBe(value);
  });

  it.each([
    ['allkeys-lfu', 'allkeys-tlru'],
    ['allkeys-random', 'allkeys-tlru'],
    ['volatile-lfu', 'volatile-tlru'],
    ['volatile-random', 'volatile-tlru'],
    ['Volatile-LFU', 'volatile-tlru'],
  ])("takes Redis' policy %s as %s, and says so", (name, own) => {
    const settings = withSet(`maxmemory-policy=${name}`);
    expect(settings.get('maxmemory-policy')).toBe(own);
    const said = `${name.toLowerCase()} is replaced by ${own}, the closest available policy`;
    expect(notesOf(settings)).toEqual([`--set maxmemory-policy: maxmemory-policy ${said}`]);
  });

  it('accepts a maxmemory above the capacity, and names the limit that applies', () => {
    const settings = withSet('maxmemory=64gb');
    expect(settings.number('maxmemory')).toBe(64 * 2 ** 30);
    expect(notesOf(settings)).toEqual([expect.stringContaining('a node holds at most 24 GiB')]);
  });

  it.each([
    [['tls-port=7443'], 'need tls-cert-file and tls-key-file'],
    [['tls-cert-file=a.pem'], 'must be set together'],
    [['tls-port=7443', 'tls-cert-file=a', 'tls-key-file=b'], 'need tls-ca-cert-file'],
    [['tls-replication=yes', 'tls-cert-file=a', 'tls-key-file=b'], 'need tls-ca-cert-file'],
  ])('refuses %s, with what is missing', (texts, missing) => {
    expect(refusal(() => withSet(...texts))).toMatch(missing);
  });

  it('has files checked when they are set, also under the same name', () => {
    const settings = withSet('tls-cert-file=a', 'tls-key-file=b');
    let problem: string | null = null;
    settings.addCheck(['tls-cert-file'], () => problem);
    expect(settings.isFile('tls-cert-file')).toBe(true);
    problem = 'is damaged';
    settings.set('timeout', '1');
    expect(settings.conflict()).toBeNull();
    settings.set('tls-cert-file', 'a');
    expect(settings.conflict()).toBe('is damaged');
    expect(settings.conflict()).toBeNull();
  });

  it('accepts the settings that are not supported yet while they are empty', () => {
    expect(withSet('tls-cluster=no', 'aclfile=').get('tls-cluster')).toBe('no');
  });

  it.each([
    ['', ''],
    ['KEA', 'AKE'],
    ['EKg$lshzxetd', 'AKE'],
    ['nAmE', 'AnEm'],
    ['xE$g', 'g$xE'],
  ])('notify-keyspace-events %s is printed as %s', (given, printed) => {
    const settings = withSet(`notify-keyspace-events=${given}`);
    expect(settings.get('notify-keyspace-events')).toBe(printed);
  });

  it('lets a partial client-output-buffer-limit change one class only', () => {
    const settings = withSet('client-output-buffer-limit=slave 1mb 1kb 5');
    expect(settings.get('client-output-buffer-limit')).toBe(
      'normal 0 0 0 slave 1048576 1024 5 pubsub 33554432 8388608 60',
    );
    expect(settings.set('client-output-buffer-limit', 'pubsub 0 0 0')).toBeNull();
    expect(settings.get('client-output-buffer-limit')).toBe(
      'normal 0 0 0 slave 1048576 1024 5 pubsub 0 0 0',
    );
  });

  it('wants followers that forward where each node is shown as a master', () => {
    const text = refusal(() => withSet('cluster-masters=all'));
    expect(text).toBe('--set cluster-masters: cluster-masters all needs follower-writes forward');
    withSet('cluster-masters=all', 'follower-writes=forward');
  });

  it('checks election timeout against heartbeat interval', () => {
    const text = refusal(() => withSet('election-timeout-ms=200', 'heartbeat-interval-ms=100'));
    expect(text).toMatch(
      /^--set election-timeout-ms: .* must be more than twice heartbeat-interval/,
    );
    withSet('election-timeout-ms=201', 'heartbeat-interval-ms=100');
  });

  it('keeps a password out of messages and of the description', () => {
    expect(refusal(() => withSet(`requirepass=${'s'.repeat(513)}`))).not.toContain('sss');
    expect(withSet('requirepass=secret').describe().requirepass).toBe('(hidden)');
    expect(refusal(() => parseSet('requirepas=secret'))).not.toContain('secret');
  });
});

describe('a password', () => {
  it.each(['requirepass', 'cluster-secret'])('%s that is empty is said to be', (name) => {
    const variable = `TGCACHE_${name.toUpperCase().replace('-', '_')}`;
    const given = readEnvironment({ [variable]: '' });
    expect(notesOf(new Settings(given))).toEqual([
      expect.stringContaining(`environment variable ${variable}: ${name} is empty: `),
    ]);
    expect(notesOf(withSet(`${name}=`))).toHaveLength(1);
    // What a stronger source overrules is not in force.
    expect(notesOf(new Settings([parseSet(`${name}=${'x'.repeat(16)}`), ...given]))).toEqual([]);
    expect(notesOf(new Settings())).toEqual([]);
  });

  it.each(['secret\n', ' secret', '"secret"', '“secret”'])(
    '%j is kept whole, with a note',
    (text) => {
      const settings = withSet(`requirepass=${text}`);
      expect(settings.get('requirepass')).toBe(text);
      const [note, ...others] = notesOf(settings);
      expect(note).toMatch(/quotes or whitespace, which count as part of the value$/);
      expect(others).toEqual([]);
    },
  );
});

describe('live changes', () => {
  it('leaves the password and the shared settings out of what CONFIG REWRITE saves', () => {
    const settings = new Settings();
    for (const name of ['requirepass', 'maxkeys', 'maxclients']) settings.set(name, '20');
    expect([...settings.changes]).toEqual([['maxclients', '20']]);
  });

  it('takes valid values, prints them in bytes, and calls the watchers of that name', () => {
    const settings = new Settings();
    const seen: string[] = [];
    settings.onChange('maxclients', (value) => seen.push(value));
    settings.onChange('timeout', () => seen.push('other'));
    const watched = settings.watch('maxclients');
    expect(watched()).toBe('10000');
    expect(settings.set('maxclients', '20')).toBeNull();
    expect(settings.set('maxclients', '20')).toBeNull();
    expect(settings.set('proto-max-bulk-len', '2mb')).toBeNull();
    expect(seen).toEqual(['20']);
    expect(watched()).toBe('20');
    expect(settings.redisValue('proto-max-bulk-len')).toBe('2097152');
    expect(settings.number('maxclients')).toBe(20);
  });

  it('refuses bad values, fixed and unknown settings, and leaves all as it was', () => {
    const settings = new Settings();
    expect(settings.set('maxclients', '0')).toContain('must be a whole number');
    expect(settings.set('durability', 'os')).toBe("can't set immutable config");
    expect(settings.set('nonsense', '1')).toBe('no such setting');
    expect(settings.get('maxclients')).toBe('10000');
    expect(settings.redisValue('nonsense')).toBeNull();
    expect(() => settings.get('nonsense')).toThrow(/no setting/);
  });
});

describe('sources', () => {
  it('lets flags win over the environment, and that over the file', () => {
    const name = file('maxclients: 1\ntimeout: 2\nmaxkeys: 3\n');
    const settings = new Settings([
      parseSet('maxclients=100'),
      ...readEnvironment({ TGCACHE_MAXCLIENTS: '10', TGCACHE_TIMEOUT: '20', HOME: '/' }),
      ...readConfigFile(name),
    ]);
    expect(['maxclients', 'timeout', 'maxkeys'].map((key) => settings.number(key))).toEqual([
      100, 20, 3,
    ]);
  });

  it('refuses a bad value even where a stronger source overrules it', () => {
    const name = file('# limits\nmaxclients: many\n');
    const given = [parseSet('maxclients=5'), ...readConfigFile(name)];
    expect(refusal(() => new Settings(given))).toBe(
      `${name}:2: maxclients must be a whole number from 1 to 1000000, not 'many'`,
    );
  });

  it('refuses unknown environment variables of ours', () => {
    expect(refusal(() => readEnvironment({ TGCACHE_MAX_MEMORY: '1' }))).toBe(
      "environment variable TGCACHE_MAX_MEMORY: unknown setting 'max-memory'; " +
        "did you mean 'maxmemory'?",
    );
  });

  it('leaves alone what Kubernetes sets for Services with names like ours', () => {
    const services = {
      TGCACHE_SERVICE_HOST: '10.0.0.11',
      TGCACHE_SERVICE_PORT: '7001',
      TGCACHE_SERVICE_PORT_CLIENTS: '7001',
      TGCACHE_PORT: 'tcp://10.0.0.11:7001',
      TGCACHE_PORT_7001_TCP: 'tcp://10.0.0.11:7001',
      TGCACHE_PORT_7001_TCP_PROTO: 'tcp',
      TGCACHE_PORT_7001_TCP_PORT: '7001',
      TGCACHE_PORT_7001_TCP_ADDR: '10.0.0.11',
      TGCACHE_PEERS_SERVICE_HOST: '10.0.0.12',
      TGCACHE_TLS_PORT: 'tcp://10.0.0.13:7001',
    };
    expect(readEnvironment({ ...services, TGCACHE_TIMEOUT: '5' })).toMatchObject([
      { name: 'timeout', value: '5' },
    ]);
    expect(refusal(() => readEnvironment({ TGCACHE_PORT: '7001' }))).toContain(
      "unknown setting 'port'; did you mean 'client-listen'?",
    );
  });

  it.each([
    ['Maxmemory', 'maxmemory'],
    ['maxmemory_policy', 'maxmemory-policy'],
    ['maxmemroy', 'maxmemory'],
    ['max\u200bmemory', 'maxmemory'],
    ['require-pass', 'requirepass'],
    ['foo', null],
    ['appendonly', null],
  ])('unknown %s: suggests %s', (name, near) => {
    const text = refusal(() => parseSet(`${name}=1`));
    if (near === null) expect(text).toMatch(/unknown setting '\w+'$/);
    else expect(text).toMatch(new RegExp(`; did you mean '${near}'\\?$`));
  });
});

describe('a node', () => {
  it('derives its ports and addresses', () => {
    const config = nodeConfig([...basics, flag('client-listen', '127.0.0.1:7002')]);
    expect(Object.isFrozen(config)).toBe(true);
    expect(config.dataDir).toBe(path.resolve('data'));
    expect(config.peerListen).toEqual({ host: '127.0.0.1', port: 17002 });
    expect(config.httpListen).toEqual({ host: '127.0.0.1', port: 8002 });
    expect(config.clientAdvertise).toEqual(config.clientListen);
    expect([config.zone, config.location, config.initialCluster, config.join]).toEqual([
      null,
      null,
      [],
      [],
    ]);
  });

  it('takes everything that is offered', () => {
    const config = nodeConfig([
      ...basics,
      flag('client-listen', '[::1]:7001'),
      flag('peer-listen', '127.0.0.1:9001'),
      flag('http-listen', 'off'),
      flag('client-advertise', 'cache.example:7001'),
      flag('initial-cluster', 'n1=127.0.0.1:9001,n2=127.0.0.1:9002'),
      flag('zone', 'eu-1a'),
      flag('location', '52.5, 13.4'),
      parseSet('maxmemory=1mb'),
    ]);
    expect(config.clientListen).toEqual({ host: '::1', port: 7001 });
    expect([config.httpListen, config.httpAdvertise]).toEqual([null, null]);
    expect(config.clientAdvertise.host).toBe('cache.example');
    expect(config.initialCluster[1]).toEqual({ id: 'n2', peerAddress: '127.0.0.1:9002' });
    expect([config.zone, config.location]).toEqual(['eu-1a', '52.5,13.4']);
    expect(config.settings.number('maxmemory')).toBe(1024 * 1024);
  });

  it.each([
    ['id', 'has space'],
    ['id', 'x'.repeat(65)],
    ['client-listen', '7001'],
    ['client-listen', '127.0.0.1:0'],
    ['client-listen', '127.0.0.1:65536'],
    ['client-listen', '127.0.0.1:60000'],
    ['initial-cluster', 'n2=127.0.0.1:1'],
    ['initial-cluster', 'n1=127.0.0.1:1,n1=127.0.0.1:2'],
    ['initial-cluster', 'n1=127.0.0.1:1,n2=127.0.0.1:1'],
    ['initial-cluster', '127.0.0.1:1'],
    ['join', 'somewhere'],
    ['zone', 'a b'],
    ['location', '91,0'],
    ['location', ','],
  ])('refuses --%s %s', (name, value) => {
    expect(refusal(() => nodeConfig([flag(name, value), ...basics]))).toContain(name);
  });

  it.each([
    ['client-listen', 'h:70000', ': port 70000 is above 65535'],
    ['peer-advertise', 'h:0', ': ports begin at 1'],
    ['http-listen', 'h', ': the port is missing'],
    ['client-listen', '::1:7001', ': write an IPv6 address in brackets, as in [::1]:7001'],
    ['client-listen', '7001', ': the host is missing, as in 127.0.0.1:7001'],
    ['initial-cluster', 'n1=h:1,n2=h:70000', "'n2=h:70000': port 70000 is above 65535"],
    ['initial-cluster', 'n1=h', ': the port is missing'],
    ['join', 'h:1,h:65536', "'h:65536': port 65536 is above 65535"],
  ])('says what is wrong with the address in --%s %s', (name, value, trouble) => {
    expect(refusal(() => nodeConfig([flag(name, value), ...basics]))).toMatch(
      new RegExp(`${trouble.replace(/[[\]]/g, '\\$&')}$`),
    );
  });

  it('keeps the ports of peers and clients apart', () => {
    const same = [flag('client-listen', 'h:7001'), flag('peer-listen', 'h:7001')];
    expect(refusal(() => nodeConfig([...same, ...basics]))).toContain('need different ports');
    const { notes } = nodeConfig([flag('initial-cluster', 'n1=h:7001,n2=h:7002'), ...basics]);
    expect(notes.map(({ text }) => text)).toEqual([
      expect.stringMatching(/client port, 7001: use its peer port, 17001$/),
    ]);
  });

  it('takes lists with spaces behind the commas', () => {
    const { initialCluster } = nodeConfig([flag('initial-cluster', 'n1=h:1, n2=h:2'), ...basics]);
    expect(initialCluster[1]).toEqual({ id: 'n2', peerAddress: 'h:2' });
  });

  it('joins without a vote as a spare or as a learner, but not as both', () => {
    const join = flag('join', 'h:1');
    const kindOf = (...given: ReturnType<typeof flag>[]) => {
      const { isSpare, isLearner } = nodeConfig([...basics, ...given]);
      return [isSpare, isLearner];
    };
    expect(kindOf(join)).toEqual([false, false]);
    expect(kindOf(join, flag('spare', 'yes'))).toEqual([true, false]);
    expect(kindOf(join, flag('learner', 'yes'), flag('spare', 'no'))).toEqual([false, true]);
    const refusalOf = (...given: ReturnType<typeof flag>[]) => refusal(() => kindOf(...given));
    expect(refusalOf(join, flag('learner', 'yes'), flag('spare', 'yes'))).toContain('only one of');
    expect(refusalOf(join, flag('learner', 'maybe'))).toContain('learner must be yes or no');
    const first = flag('initial-cluster', 'n1=h:1');
    expect(refusalOf(first, flag('learner', 'yes'))).toContain('cannot be a learner: use join');
  });

  it('refuses a missing id or directory, and joining what it is to form', () => {
    expect(refusal(() => nodeConfig([flag('id', 'n1')]))).toMatch(/^--data-dir is required/);
    expect(refusal(() => nodeConfig([flag('data-dir', 'd')]))).toMatch(/^--id is required/);
    const both = [flag('join', 'h:1'), flag('initial-cluster', 'n1=h:1')];
    expect(refusal(() => nodeConfig([...basics, ...both]))).toContain('only one of join');
  });
});

describe('addresses', () => {
  it('reads what it writes', () => {
    for (const text of ['127.0.0.1:1', 'host.example:65535', '[::1]:7001']) {
      expect(formatHostPort(readHostPort(text)!)).toBe(text);
    }
    expect(['::1:7001', 'host', ':1', 'a b:1'].map(readHostPort)).toEqual([null, null, null, null]);
  });

  it('knows loopback', () => {
    expect(['127.0.0.1', '127.8.0.1', '::1', 'localhost'].every(isLoopback)).toBe(true);
    expect(['0.0.0.0', '::', '10.0.0.1', '127.example.com'].some(isLoopback)).toBe(false);
  });
});

it.each(['maxmemory', 'proto-max-bulk-len'])('%s names an unknown unit as the cause', (name) => {
  expect(new Settings([]).set(name, '100tb')).toContain("unknown unit 'tb'");
});

it.each(['TGCACHE_SETUP_TOKEN', 'TGCACHE_LINK_PASSWORD'])(
  "%s isn't taken for a setting",
  (name) => {
    expect(readEnvironment({ [name]: 'text' })).toEqual([]);
  },
);
