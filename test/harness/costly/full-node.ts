/** Sends costly cases to a full node, and reports when it dies, hangs or exceeds its limit. */

import { readFileSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeCommands } from '../../../src/resp/words.js';
import { NodeCluster } from '../processes/shared/node-cluster.js';
import { type Command, caseOf, largeValues, times } from './cases.js';

export const limitMiB = 512;
const answerMs = 120_000;
const casesPerStart = 40;
/** Endless scripts get this limit of work, so that many of them fit into one run. */
const endlessSteps = '1000000';
const endMark = 'the-end-of-the-case';

export interface Run {
  readonly firstSeed: number;
  readonly cases: number;
  /** The `tgcache-node.js` of another build. */
  readonly program?: string | undefined;
  /** Further settings of the node, as NAME=VALUE. */
  readonly set?: readonly string[];
  readonly print?: (line: string) => void;
}

type NodeChoices = Pick<Run, 'program' | 'set'>;

export interface Outcome {
  readonly faults: string[];
  refused: number;
  restarts: number;
  peakMiB: number;
}

/** Returns the last error of the replies, or null. They may be far too long to be kept. */
function send(port: number, commands: readonly Command[]): Promise<string | null> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(port, '127.0.0.1');
    let tail = '\n';
    let failure: Error | null = null;
    socket.setTimeout(answerMs, () => socket.destroy(new Error(`no answer in ${answerMs} ms`)));
    socket.on('data', (bytes) => {
      tail = (tail + bytes.subarray(-1000).toString('latin1')).slice(-1000);
      if (tail.endsWith(`${endMark}\r\n`)) socket.destroy();
    });
    socket.on('error', (error) => {
      failure = error;
    });
    socket.on('close', () => {
      const error = [...tail.matchAll(/\n-(.*)/g)].at(-1)?.[1] ?? null;
      if (tail.includes(endMark)) resolve(error);
      else if (failure !== null && !('code' in failure)) reject(failure);
      // The node closes a client that sends too much. The caller checks that it is alive.
      else resolve(error ?? 'closed');
    });
    socket.write(encodeCommands([...commands, ['ECHO', endMark]]));
  });
}

export function startSmallNode({ program, set = [] }: NodeChoices): Promise<NodeCluster> {
  return NodeCluster.start({
    nodes: 1,
    set: [
      `memory-limit=${limitMiB}mb`,
      'maxmemory=auto',
      'maxmemory-policy=allkeys-tlru',
      'keep-prefixes=big:',
      ...set,
    ],
    // In a container, Node.js gives the heap about half of the limit.
    env: () => ({ NODE_OPTIONS: `--max-old-space-size=${limitMiB / 2}` }),
    // The next command fails, and so reports it.
    onSurprise: () => {},
    ...(program === undefined ? {} : { program: () => program }),
  });
}

/** Returns the peak of the resident memory since the last call, in MiB. */
export async function takePeak(cluster: NodeCluster): Promise<number> {
  const folder = `/proc/${(await cluster.info('n1', 'server')).get('process_id')}`;
  const [, peak] = /VmHWM:\s*(\d+)/.exec(readFileSync(`${folder}/status`, 'utf8'))!;
  writeFileSync(`${folder}/clear_refs`, '5');
  return Math.ceil(Number(peak) / 1024);
}

class FullNode {
  private filled = 0;

  constructor(readonly cluster: NodeCluster) {}

  static async start(choices: NodeChoices): Promise<FullNode> {
    const cluster = await startSmallNode(choices);
    const node = new FullNode(cluster);
    const error = await node.send([...largeValues()]);
    if (error === null) return node;
    await cluster.destroy();
    throw new Error(`the large values were refused: ${error}`);
  }

  send(commands: readonly Command[]): Promise<string | null> {
    return send(this.cluster.port('n1'), commands);
  }

  async fill(): Promise<void> {
    await this.send([['DEL', 'out', 'document']]);
    const info = await this.cluster.info('n1', 'memory');
    const free = (most: string, used: string) => Number(info.get(most)) - Number(info.get(used));
    const bytes = Math.min(
      free('maxmemory', 'used_memory'),
      free('memory_capacity', 'memory_capacity_used'),
    );
    const write = (name: number) => ['SETRANGE', `fill:${name}`, '3999', 'x'];
    const count = Math.max(0, Math.ceil(bytes / 4000));
    await this.send([...times(count, () => write(this.filled++)), ...times(100, write)]);
  }

  async sendEndless(commands: readonly Command[]): Promise<string | null> {
    const name = 'command-work-limit';
    const [, before] = (await this.cluster.command('n1', 'CONFIG', 'GET', name)) as string[];
    // Older releases do not have the setting.
    if (before === undefined) return this.send(commands);
    return this.send([
      ['CONFIG', 'SET', name, endlessSteps],
      ...commands,
      ['CONFIG', 'SET', name, before],
    ]);
  }

  async save(): Promise<string | null> {
    for (;;) {
      const error = await this.send([['SAVE']]);
      if (!error?.includes('in progress')) return error;
      await sleep(100);
    }
  }

  async restart(): Promise<void> {
    await this.cluster.kill('n1');
    this.cluster.restart('n1');
    await this.cluster.ready(5 * answerMs);
  }

  async takePeak(): Promise<number> {
    await this.send([['DEL', 'nothing']]);
    return takePeak(this.cluster);
  }
}

export async function runCases(run: Run): Promise<Outcome> {
  const { firstSeed, cases, print } = run;
  const outcome: Outcome = { faults: [], refused: 0, restarts: 0, peakMiB: 0 };
  let node = await FullNode.start(run);
  const fail = (text: string) => {
    outcome.faults.push(text);
    print?.(`FAULT ${text}`);
  };
  const watch = async (title: string, act: () => Promise<string | null>) => {
    const beganMs = Date.now();
    try {
      const error = await act();
      const peak = await node.takePeak();
      if (error !== null) outcome.refused++;
      outcome.peakMiB = Math.max(outcome.peakMiB, peak);
      print?.(`${peak} MiB ${Date.now() - beganMs} ms ${title}: ${error?.slice(0, 60) ?? 'ran'}`);
      if (peak > limitMiB) fail(`${title}: a peak of ${peak} MiB`);
    } catch (error) {
      fail(`${title}: ${/FATAL.*|RangeError.{0,200}/.exec(node.cluster.log('n1'))?.[0] ?? error}`);
      await node.cluster.destroy();
      node = await FullNode.start(run);
    }
  };
  try {
    for (let seed = firstSeed; seed < firstSeed + cases; seed++) {
      const { title, commands, isEndless } = caseOf(seed);
      await watch(`seed ${seed}, ${title}`, async () => {
        await node.fill();
        return isEndless ? node.sendEndless(commands) : node.send(commands);
      });
      // So each start loads a snapshot, and applies at least the later cases again.
      if (seed % casesPerStart === casesPerStart - 5) await watch('SAVE', () => node.save());
      if (seed % casesPerStart !== 0) continue;
      await watch(`a restart after seed ${seed}`, () => node.restart().then(() => null));
      outcome.restarts++;
    }
  } finally {
    await node.cluster.destroy();
  }
  return outcome;
}
