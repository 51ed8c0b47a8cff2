/** Refuses the placeholders in examples/systemd/secrets, which anyone can look up. */
import { TgError } from '../errors.js';
import type { Settings } from './settings.js';

const placeholders = new Map([
  ['requirepass', 'change-this-password'],
  ['cluster-secret', 'change-this-secret-too'],
]);

/**
 * Throws TgError BAD_CONFIG. This check isn't in the schemas, because the command line must still
 * be able to log in to an older cluster that has this password.
 */
export function refuseExampleSecrets(settings: Pick<Settings, 'get'>): void {
  for (const [name, placeholder] of placeholders) {
    if (settings.get(name) !== placeholder) continue;
    throw new TgError(
      'BAD_CONFIG',
      `${name} still has the example's value, which is public: replace it with your own, such as ` +
        "the output of 'openssl rand -hex 24'",
    );
  }
}
