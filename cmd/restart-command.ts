/** Defines `tgcache-node restart`, which restarts this machine's node when that is safe. */
import type { Command } from 'commander';
import type { LoginOptions } from '../src/admin/client/login.js';
import { readOwnNode, systemdUnit } from '../src/admin/restart/own-machine.js';
import { Restart } from '../src/admin/restart/restart.js';
import { MachinePaths } from '../src/admin/setup/machine-paths.js';
import { runProgram } from '../src/admin/setup/service.js';
import { withLogin } from './connection-options.js';
import { say } from './terminal.js';

const notes = `
It checks the settings, waits for its turn and for a ready majority without this node, and returns
when the node is ready again. You can run it on all machines at once. The exit code is 3 if it left
the node running because a restart wasn't safe.`;

export function addRestartCommand(program: Command): void {
  withLogin(program.command('restart'))
    .description("restart this machine's node under systemd, without an outage")
    .addHelpText('after', notes)
    .action((options: LoginOptions) => {
      const paths = new MachinePaths();
      const node = readOwnNode(paths, options, say);
      return new Restart(node, systemdUnit(paths, runProgram), say).run();
    });
}
