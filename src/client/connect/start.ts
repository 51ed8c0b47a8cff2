/** Makes a client's first contact with its cluster, to learn the commands and the shards. */
import { TgcacheError } from '../errors.js';
import type { Router } from '../shards/router.js';
import { clearInterval, setInterval, type Timer } from '../timers.js';
import { pauseInBackground } from '../waiting.js';
import { CommandKinds } from './command-kinds.js';
import type { CommandPipeline } from './command-pipeline.js';
import { isPermissionDenied, reasonText } from './outcome.js';

/**
 * How long `connect()` waits before it emits a warning with the reason. The cluster may still be
 * starting, but the address may also be wrong.
 */
const silentWaitMsMax = 1000;
const retryMs = 1000;

const notExactlyOnce =
  'these nodes do not support exactly-once writes (TGCACHE SESSION): upgrade them, or ' +
  'connect with exactlyOnce: false';

/** Resolves when a node has answered. */
export async function start(router: Router, exactlyOnce: boolean): Promise<CommandKinds> {
  const pipeline = router.pipelines.defaultPipeline;
  const warning = warnLater(pipeline);
  try {
    await pipeline.start();
    const shardsKnown = router.directory.known();
    const kinds = new CommandKinds(await listCommands(pipeline));
    if (exactlyOnce && !kinds.canNumberWrites)
      throw new TgcacheError('UNSUPPORTED', notExactlyOnce);
    // Wait until the cluster has reported whether it has shards.
    await shardsKnown;
    void pipeline.route.refresh();
    return kinds;
  } catch (error) {
    router.destroy(error as Error);
    throw error;
  } finally {
    clearInterval(warning);
  }
}

/** Returns immediately. Commands wait in the pipeline until COMMAND has classified them. */
export function startInBackground(router: Router, exactlyOnce: boolean): CommandKinds {
  const kinds = new CommandKinds(null);
  void learnKinds(router, kinds).then(() => {
    if (!exactlyOnce || kinds.canNumberWrites) return;
    process.emitWarning(notExactlyOnce, { code: 'UNSUPPORTED' });
  });
  return kinds;
}

async function learnKinds(router: Router, kinds: CommandKinds): Promise<void> {
  const pipeline = router.pipelines.defaultPipeline;
  const { route } = pipeline;
  pipeline.isStarting = true;
  const warning = warnLater(pipeline);
  await route.connect();
  while (!route.isClosed && pipeline.isStarting) {
    try {
      kinds.learn(await listCommands(pipeline));
      for (const operation of pipeline.operations) {
        const [args] = operation.commands;
        if (args !== undefined && operation.kind.name !== 'exec') operation.kind = kinds.of(args);
      }
      await router.directory.known();
      pipeline.isStarting = false;
    } catch (error) {
      route.problem = error;
      await pauseInBackground(retryMs);
    }
  }
  clearInterval(warning);
  pipeline.flow();
  await route.refresh();
}

/** Returns the reply to COMMAND, or null if the user isn't allowed to run it. */
function listCommands(pipeline: CommandPipeline): Promise<unknown> {
  return pipeline.ask('COMMAND').catch((error) => {
    if (isPermissionDenied(error)) return null;
    throw error;
  });
}

function warnLater({ route }: CommandPipeline): Timer {
  const timer = setInterval(() => {
    const { problem } = route;
    if (problem === null || route.isClosed) return;
    clearInterval(timer);
    const code = problem instanceof TgcacheError ? problem.code : 'UNREACHABLE';
    process.emitWarning(`connect() is still trying: ${reasonText(problem)}`, { code });
  }, silentWaitMsMax);
  return timer.unref();
}
