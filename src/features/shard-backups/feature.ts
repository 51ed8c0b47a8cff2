/** Lets a backup capture all shards at the same moment. */

import { backups } from '../backups/feature.js';
import type { Feature } from '../feature.js';
import { shards } from '../shards/feature.js';
import { LeaderHold } from './leader-hold.js';
import { shardBackupLimits } from './limits.js';
import { Reservations } from './reservations.js';
import { shardBackupCommand } from './shard-backup-command.js';

export const shardBackups: Feature = {
  create({ server, config, use }) {
    const { log, mover, shardName } = use(shards);
    const { transfers } = use(backups);
    const { holdMsMax, holdElectionsMax } = shardBackupLimits;
    const electionMs = config.settings.number('election-timeout-ms');
    const holdMs = Math.min(holdMsMax, holdElectionsMax * electionMs);
    const hold = new LeaderHold({ ...server, log, mover, holdMs });
    const reservations = new Reservations({ ...server, log, transfers });
    return {
      subcommands: [
        shardBackupCommand({ ...server, log, shardName, transfers, hold, reservations }),
      ],
      forget(client) {
        hold.forget(client);
        reservations.forget(client);
      },
    };
  },
};
