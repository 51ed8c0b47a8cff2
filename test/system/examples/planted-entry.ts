/** Loaded before a program (node --import). Plants two bugs in LREM, which its element chooses. */
import { ownBundle } from '../../../cmd/bundle.js';
import { specByName } from '../../../src/statemachine/api/commands.js';
import type { WriteSpec } from '../../../src/statemachine/api/specs.js';

ownBundle.isWanted = false;
const apply: WriteSpec['apply'] = (_, args) => {
  if (args.text(3) === 'dies') process.kill(process.pid, 'SIGKILL');
  throw new TypeError('planted');
};
Object.assign(specByName('lrem')!, { apply });
