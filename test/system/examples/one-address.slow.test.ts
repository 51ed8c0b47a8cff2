/** Runs the usual clients against a name with three addresses, as docs/operate/proxies.md says. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TypedPage } from '../../docs/typed-page.js';
import { root, type Sandbox } from '../../harness/deployment/sandbox.js';
import { compiledUrl } from '../../harness/processes/shared/compiled.js';
import { quote } from '../../harness/processes/shell.js';
import { djangoPython, needs, python } from '../../harness/processes/tools.js';
import { Machine, openNetwork } from './machines.js';

const { text: page } = TypedPage.read('docs/operate/proxies.md');
const optionsOf = (client: string) =>
  new RegExp(`^\\| ${client} \\| \`(.+?)\``, 'm').exec(page)![1]!;

/** Like a web server, it keeps sending commands while earlier ones are unanswered. */
const inNode = (connect: string) => `(async () => {
  ${connect}
  client.on('error', () => {});
  const send = () => client.incr(process.env.KEY).then(() => 'ok', (error) => error.message);
  setInterval(() => send().then(console.log), 100);
})()`;

const inPython = `
import os, time, redis
client = redis.Redis.from_url(os.environ["URL"], ${optionsOf('redis-py')})
while True:
    try:
        client.incr(os.environ["KEY"])
        print("ok")
    except redis.RedisError as error:
        print(error)
    time.sleep(0.1)`;

/** Each program increments its key forever, and prints "ok" or an error for each attempt. */
const programs = {
  ioredis: [
    'node -e',
    inNode(`const client = new (require('ioredis'))(process.env.URL, ${optionsOf('ioredis')});`),
  ],
  'node-redis': [
    'node -e',
    inNode(`const options = { url: process.env.URL, socket: { socketTimeout: 5000 } };
      const client = await require('redis').createClient(options).connect();`),
  ],
  tgcache: [
    'node -e',
    inNode(`const { connect } = await import(${JSON.stringify(compiledUrl('src/client/index.js'))});
      const client = await connect({ servers: [process.env.URL] });`),
  ],
  'redis-py-4': [`${python} -uc`, inPython],
  'redis-py': [`${djangoPython} -uc`, inPython],
  phpredis: [
    'php -r',
    `['host' => $host, 'port' => $port, 'pass' => $password] = parse_url(getenv('URL'));
    for (;; usleep(100000)) {
      try {
        $client = new Redis();
        $client->connect($host, $port, 1, null, 0, 5);
        $client->auth($password);
        echo $client->incr(getenv('KEY')) ? 'ok' : $client->getLastError(), "\\n";
      } catch (RedisException $error) {
        echo $error->getMessage(), "\\n";
      }
    }`,
  ],
  'redis-rb': [
    'ruby -rredis -e',
    `$stdout.sync = true
    client = Redis.new(url: ENV['URL'], connect_timeout: 1, read_timeout: 5)
    loop do
      puts((client.incr(ENV['KEY']) && 'ok' rescue $!.message))
      sleep 0.1
    end`,
  ],
} as const;
type Client = keyof typeof programs;
const clients = Object.keys(programs) as Client[];
/** These give up on a name if its first address doesn't answer. */
const needNewRecords: readonly Client[] = ['phpredis', 'redis-rb'];

const isSuccess = (line: string) => line === 'ok';

let box: Sandbox;
let nodes: [Machine, Machine, Machine];
let application: Machine;
let password: string;

beforeAll(async () => {
  needs('redis-py', 'django-5', 'phpredis', 'redis-rb', 'redis-cli', 'curl');
  box = await openNetwork();
  const create = (number: number, hosts = '') => Machine.create(box, number, hosts);
  nodes = [await create(1), await create(2), await create(3)];
  application = await create(9, [1, 2, 3].map((n) => `10.0.0.${n} cache.example`).join('\n'));
  const token = await nodes[0].run('tgcache-node setup --no-tls 10.0.0.{1,2,3}');
  for (const node of nodes.slice(1)) {
    await node.run('tgcache-node setup --token', { TGCACHE_SETUP_TOKEN: token });
  }
  password = await nodes[0].run("sed -n 's/^TGCACHE_REQUIREPASS=//p' /etc/tgcache/secrets");
}, 300_000);
afterAll(() => box.close());

/** One run of all the clients, which connect to the first address. That node is the leader. */
class Round {
  private constructor(private readonly name: string) {}

  static async start(name: string): Promise<Round> {
    const round = new Round(name);
    for (const client of clients) {
      const [program, code] = programs[client];
      const key = round.keyOf(client);
      await application.run(`${program} ${quote(code)} >${key} 2>&1 & echo $! >>${name}.pids`, {
        URL: `redis://:${password}@cache.example:7001`,
        KEY: key,
        NODE_PATH: `${root}/node_modules`,
      });
    }
    await round.advance(clients);
    return round;
  }

  private keyOf(client: Client): string {
    return `${this.name}-${client}`;
  }

  linesOf(client: Client): string[] {
    return box.read(this.keyOf(client)).split('\n').slice(0, -1);
  }

  errorsOf(client: Client): string[] {
    return this.linesOf(client).filter((line) => !isSuccess(line));
  }

  /** Waits until each of these clients has had ten more successes in a row. */
  async advance(wanted: readonly Client[]): Promise<void> {
    const starts = wanted.map((client) => this.linesOf(client).length + 1);
    for (const [at, client] of wanted.entries()) {
      const recent = `tail -n +${starts[at]} ${this.keyOf(client)} | tail`;
      await box.until(`${recent}; [ $(${recent} | grep -cx ok) = 10 ]`);
    }
  }

  /** Stops the clients, and checks that the cluster has all their acknowledged writes. */
  async finish(): Promise<void> {
    await box.run(`kill $(cat ${this.name}.pids)`);
    for (const client of clients) {
      const get = `redis-cli -e -h 10.0.0.3 -p 7001 get ${this.keyOf(client)}`;
      const acknowledged = this.linesOf(client).length - this.errorsOf(client).length;
      const stored = Number(await box.run(get, { REDISCLI_AUTH: password }));
      expect(stored, client).toBeGreaterThanOrEqual(acknowledged);
    }
  }
}

async function startAtLeader(name: string): Promise<Round> {
  await nodes[0].until('tgcache-node member transfer-leader n1');
  const round = await Round.start(name);
  // Only phpredis has no lasting connection.
  const connections = await application.run('ss -Htn state established dst 10.0.0.1 | wc -l');
  expect(Number(connections)).toBeGreaterThanOrEqual(clients.length - 1);
  return round;
}

async function startAgain(node: Machine): Promise<void> {
  await node.run('systemctl start tgcache');
  await node.until(`curl --silent --fail 10.0.0.${node.number}:8001/readyz`);
}

it('all clients continue while a killed leader is down', async () => {
  const round = await startAtLeader('killed');
  await nodes[0].run('systemctl kill --signal KILL tgcache');
  await round.advance(clients);
  await round.finish();
  await startAgain(nodes[0]);
}, 300_000);

it('a rolling restart costs a client at most two commands per node', async () => {
  const round = await startAtLeader('rolling');
  for (const node of nodes) {
    await node.run('systemctl stop tgcache');
    await round.advance(clients);
    await startAgain(node);
  }
  await round.finish();
  for (const client of clients) {
    expect(round.errorsOf(client).slice(2 * nodes.length), client).toEqual([]);
  }
}, 300_000);

it("clients with the page's options get past a machine whose packets vanish", async () => {
  const round = await startAtLeader('lost');
  await nodes[0].unplug();
  const noticing = clients.filter((client) => client !== 'node-redis');
  await round.advance(noticing.filter((client) => !needNewRecords.includes(client)));
  const stalled = round.linesOf('node-redis');
  for (const client of needNewRecords) {
    await box.until(`[ $(tail -n 5 lost-${client} | grep -cvx ok) = 5 ]`);
  }

  box.write(`${application.name}/etc/hosts`, '10.0.0.2 cache.example\n10.0.0.3 cache.example\n');
  await round.advance(noticing);
  // Each command that node-redis sends restarts its timeout.
  expect(round.linesOf('node-redis').filter(isSuccess)).toEqual(stalled.filter(isSuccess));
  await round.finish();
}, 300_000);
