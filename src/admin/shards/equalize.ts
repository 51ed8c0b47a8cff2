/**
 * Implements `shard equalize`, which copies one shard's function libraries and settings to the
 * others. It makes the changes with standard Redis commands.
 */

import type { Reply } from '../../resp/reply.js';
import type { Word } from '../../resp/words.js';
import { withEscapedStars } from '../../settings/prefix-lists.js';
import { commonSettings, comparable } from '../../settings/shard-settings.js';
import type { NodeFinder } from '../client/nodes.js';
import { errorForPeople } from '../client/refusals.js';
import { RespSession } from '../client/resp-session.js';
import { rankedNodes } from '../client/status.js';
import { CommandError } from '../command-error.js';
import {
  findProblem,
  nodesOfShards,
  type ShardRow,
  type ShardsReport,
  shardNamed,
  shardStatus,
} from './shards.js';

/** The changes that one shard needs in order to match. */
export interface Adjustment {
  readonly shard: string;
  readonly settings: readonly {
    readonly name: string;
    readonly from: string;
    readonly to: string;
  }[];
  readonly libraries: readonly { readonly name: string; readonly change: LibraryChange }[];
}
type LibraryChange = 'load' | 'replace' | 'delete';

type Ask = (...words: readonly Word[]) => Promise<Reply>;
type Texts = ReadonlyMap<string, string>;
interface Setup {
  readonly settings: Texts;
  /** The code of each library. */
  readonly libraries: Texts;
}

const answerMs = 30_000;
/** This setting is compared, but can't be changed after a cluster is created. */
const fixedSetting = 'databases';
const comparedSettings = [...commonSettings, 'command-memory-limit', 'command-work-limit'];

/** Passes the planned changes to `approve`, and only applies them if it resolves to true. */
export async function equalize(
  nodes: NodeFinder,
  from: string,
  approve: (adjustments: readonly Adjustment[]) => Promise<boolean>,
): Promise<readonly Adjustment[]> {
  const status = await shardStatus(nodes);
  const model = shardNamed(status, from);
  const others = status.shards.filter((shard) => shard !== model && !shard.isRemoved);
  const problem = findProblem([model, ...others]);
  if (problem !== null) throw new CommandError(`${problem}; nothing was changed`);
  const [wanted, dump] = await atLeader(nodes, model, async (ask) => {
    return [await setupOf(ask), (await ask('FUNCTION', 'DUMP')) as Buffer] as const;
  });
  const found = await Promise.all(others.map((shard) => atLeader(nodes, shard, setupOf)));
  const adjustments = others
    .map(({ name }, nth) => adjustmentOf(name, found[nth]!, wanted))
    .filter(({ settings, libraries }) => settings.length + libraries.length > 0);
  if (!(await approve(adjustments))) return adjustments;
  for (const { shard, settings, libraries } of adjustments) {
    await atLeader(nodes, shardNamed(status, shard), async (ask) => {
      // This replaces all libraries in one step, so no call finds a function missing.
      if (libraries.length > 0) await ask('FUNCTION', 'RESTORE', dump, 'FLUSH');
      const pairs = settings.flatMap(({ name, to }) =>
        name === fixedSetting ? [] : [name, withEscapedStars(name, to)],
      );
      if (pairs.length > 0) await ask('CONFIG', 'SET', ...pairs);
    }).catch((error: Error) => {
      throw new CommandError(`${error.message}; some shards still differ: repeat the command`);
    });
  }
  const left = adjustments.filter(({ settings }) =>
    settings.some(({ name }) => name === fixedSetting),
  );
  if (left.length === 0) return adjustments;
  throw new CommandError(
    `'${fixedSetting}' still differs in ${left.map(({ shard }) => shard).join(', ')}, ` +
      'because it cannot change after a cluster is created. Everything else now matches',
  );
}

async function atLeader<Result>(
  nodes: NodeFinder,
  shard: ShardRow,
  use: (ask: Ask) => Promise<Result>,
): Promise<Result> {
  const { addresses, ...login } = nodesOfShards(nodes, shard).find();
  const [first] = await rankedNodes(addresses, login, (node, leader) => Number(node !== leader));
  let session: RespSession | undefined;
  try {
    session = await RespSession.open(first!, login, answerMs);
    return await use((...words) => session!.ask(words, answerMs));
  } catch (error) {
    throw new CommandError(`shard ${shard.name}: ${errorForPeople((error as Error).message)}`);
  } finally {
    session?.close();
  }
}

async function setupOf(ask: Ask): Promise<Setup> {
  const settings = textsIn(await ask('CONFIG', 'GET', ...comparedSettings));
  const listed = ((await ask('FUNCTION', 'LIST', 'WITHCODE')) as Reply[]).map(textsIn);
  const libraries = listed.map(
    (each) => [each.get('library_name')!, each.get('library_code')!] as const,
  );
  return { settings, libraries: new Map(libraries) };
}

/** Converts a reply of alternating names and values to a map, with one character per byte. */
function textsIn(reply: Reply): Texts {
  const texts = (reply as Reply[]).map((item) =>
    Buffer.isBuffer(item) ? item.toString('latin1') : '',
  );
  return new Map(texts.flatMap((name, at) => (at % 2 === 0 ? [[name, texts[at + 1]!]] : [])));
}

function adjustmentOf(shard: string, found: Setup, wanted: Setup): Adjustment {
  const settings = comparedSettings
    .map((name) => ({ name, from: found.settings.get(name)!, to: wanted.settings.get(name)! }))
    .filter(({ name, from, to }) => comparable(name, from) !== comparable(name, to));
  const names = new Set([...wanted.libraries.keys(), ...found.libraries.keys()]);
  const libraries = [...names].sort().flatMap((name) => {
    const [has, needs] = [found.libraries.get(name), wanted.libraries.get(name)];
    const change: LibraryChange =
      has === undefined ? 'load' : needs === undefined ? 'delete' : 'replace';
    return has === needs ? [] : [{ name, change }];
  });
  return { shard, settings, libraries };
}

export function adjustmentLines({ shard, settings, libraries }: Adjustment): string[] {
  return [
    ...libraries.map(({ name, change }) => `${shard}: ${change} the library ${name}`),
    ...settings.map(({ name, from, to }) => `${shard}: change ${name} from '${from}' to '${to}'`),
  ];
}

/** Describes how the shards differ. This isn't an error, because it may be intentional. */
export function differenceLines(status: ShardsReport): string[] {
  const { differentLibraries: libraries = [], differentSettings: settings = [] } = status;
  const lines = Object.entries({ 'function libraries': libraries, settings })
    .filter(([, names]) => names.length > 0)
    .map(([what, names]) => `These ${what} differ between shards: ${names.join(', ')}`);
  const advice =
    "To copy them from one shard to all the others, run 'tgcache-node shard equalize --from NAME'";
  return lines.length === 0 ? [] : [...lines, advice];
}
