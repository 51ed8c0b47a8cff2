/** Starts Docker in the guest, with stand-ins for everything that a build would download. */

import type { Guest } from './guest.js';

/** This build context replaces the Dockerfile's first stage, whose commands ran on the host. */
export const firstStage = '/srv/package';

export async function startDocker(guest: Guest): Promise<void> {
  await guest.run('systemctl start docker');
  await guest.run('docker import /srv/base/base.tar node:24-bookworm-slim');
}
