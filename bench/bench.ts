/** `npm run bench`. Each subject has a folder, which adds its commands. */

import { constants } from 'node:os';
import { Command } from 'commander';
import { addClientCommands } from './features/client/commands.js';
import { addFeaturesCommands } from './features/commands.js';
import { addScriptCommands } from './features/scripts/commands.js';
import { addSearchCommands } from './features/search/commands.js';
import { addValuesCommands } from './features/values/commands.js';
import { addFloorCommands } from './floor/commands.js';
import { addHitsCommands } from './hits/commands.js';
import { addMemoryCommands } from './memory/commands.js';
import { addMemoryLimit } from './memory/limit/memory-limit.js';
import { addApplicationCommands } from './published/application/commands.js';
import { addHeadlineCommands } from './published/headline/commands.js';
import { addLargeValuesCommands } from './published/large/commands.js';
import { addLibrariesCommands } from './published/libraries/commands.js';
import { addPageCommands } from './published/page/commands.js';
import { addDatabaseCommands } from './published/postgresql/commands.js';
import { addTlsCommands } from './published/tls/commands.js';
import { addRecoveryCommands } from './recovery/commands.js';
import { addFairnessCommands } from './throughput/fairness/commands.js';
import { addProfileCommands } from './throughput/profile/commands.js';
import { addRatesCommands } from './throughput/rates/commands.js';
import { addCpuSharesCommands } from './throughput/shares/commands.js';
import { addPausesCommands } from './throughput/stalls/commands.js';

const program = new Command('bench').description('Benchmarks of tgcache, beside its peers');
addRatesCommands(program);
addHeadlineCommands(program);
addApplicationCommands(program);
addPageCommands(program);
addLibrariesCommands(program);
addLargeValuesCommands(program);
addTlsCommands(program);
addFloorCommands(program);
addCpuSharesCommands(program);
addHitsCommands(program);
addMemoryCommands(program);
addMemoryLimit(program);
addPausesCommands(program);
addFairnessCommands(program);
addRecoveryCommands(program);
addValuesCommands(program);
addScriptCommands(program);
addFeaturesCommands(program);
addSearchCommands(program);
addClientCommands(program);
addDatabaseCommands(program);
addProfileCommands(program);
// Exit normally when interrupted or when the output is closed, so that the servers are removed.
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(name, () => process.exit(128 + constants.signals[name]));
}
for (const output of [process.stdout, process.stderr]) output.on('error', () => process.exit(1));
await program.parseAsync();
