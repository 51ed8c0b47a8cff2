/** Connects `setup` to the real machine. */
import { isPortOpen } from '../src/admin/client/open-port.js';
import { statusOfMembers } from '../src/admin/client/status.js';
import { greet } from '../src/admin/restore/living-members.js';
import { realNetwork } from '../src/admin/setup/identity.js';
import type { Machine } from '../src/admin/setup/machine.js';
import { MachinePaths } from '../src/admin/setup/machine-paths.js';
import { runProgram } from '../src/admin/setup/service.js';
import { diskOf } from '../src/admin/setup/sizes.js';
import { memoryForServices } from '../src/assembly/detect-memory.js';
import { loneTransport } from '../src/assembly/lone-transport.js';
import { checkBackup } from '../src/assembly/restore-from.js';

export function thisMachine(): Machine {
  return {
    paths: new MachinePaths(),
    memoryBytes: memoryForServices(),
    network: realNetwork,
    run: runProgram,
    diskOf,
    isPortOpen,
    statusOf: statusOfMembers,
    checkBackup,
    async greet(config, addresses) {
      const self = { nodeId: config.id, clusterId: null, incarnation: 'setup' };
      return greet(addresses, config, self, await loneTransport(config));
    },
    async certificateProblems(config) {
      const problems: string[] = [];
      const warn = (...words: unknown[]) => void problems.push(String(words.at(-1)));
      await (await loneTransport(config, warn)).stop();
      return problems;
    },
  };
}
