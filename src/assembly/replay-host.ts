/**
 * Lets the tools that replay a stopped node's log get the same results as the node.
 *
 * A restricted user's script carries the user's ACL rules in the log, and what those rules allow
 * depends on the server's whole command table, including the commands of features. So this
 * assembles a complete node, and takes the table from there. The node is never started, so it
 * doesn't open a port or a file.
 */
import { makeLogger } from '../log.js';
import { NodeHost } from '../node/node-host.js';
import { rightsOf, senderIn } from '../server/acl/script-rights.js';
import { nodeConfig } from '../settings/node-config.js';
import { noHost, type ScriptHost } from '../statemachine/api/scripts.js';
import type { DataDirectory } from '../storage/data-directory.js';
import { realAdapters } from './node-adapters.js';
import { checkStack } from './stack.js';

/** @throws TgError BAD_CONFIG if this process has too little stack for scripts. */
export async function replayHost(directory: DataDirectory): Promise<ScriptHost> {
  checkStack();
  // No setting changes the table, and the defaults need no certificates or I/O processes.
  const options = { id: directory.identity.nodeId, 'data-dir': directory.dir };
  const config = nodeConfig(
    Object.entries(options).map(([name, value]) => ({ name, value, from: directory.dir })),
  );
  const logger = await makeLogger('nothing', config.id);
  const hooks = { logger, configFile: null, onShutdownCommand: () => {} };
  const { server } = new NodeHost(config, hooks, await realAdapters(config, hooks, directory));
  const { acl, table } = server.parts;
  const ignoreRefusal = () => {};
  return {
    ...noHost,
    rightsOf: (stored, _isApplied, level) =>
      rightsOf(senderIn(stored), level, acl.commands, table, ignoreRefusal),
  };
}
