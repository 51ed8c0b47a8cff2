/**
 * Defines `tgcache-node certs`. The implementation is loaded lazily, because the package that
 * creates certificates takes as long to load as the rest of the program.
 */
import { type Command, Option } from 'commander';
import type { CertsOptions } from './certs.js';
import { wholeNumber } from './option-values.js';

const defaultDays = 365;
const notes = `
You can run this command again at any time, such as once a week. It renews certificates that have
less than a third of their lifetime left, and nodes load the new files without a restart. Without
NODE, it renews the certificates in DIR. Keep ca.key private: nodes and clients don't need it.

To replace the CA, run the command with --new-ca and copy ca.crt to all nodes and clients. Then copy
their new certificates, and finally run the command with --drop-old-ca. After each copy, restart any
clients that only read the files at startup.`;

export function addCertsCommand(program: Command): void {
  program
    .command('certs')
    .description('create and renew a CA and certificates for nodes and clients')
    .argument('[NODE...]', "a node's id, host names and addresses, as ID=HOST[,HOST...]")
    .option('--dir <DIR>', 'certificate directory', './tls')
    .addOption(
      new Option('--client <NAME>', 'also create a certificate for this client; repeatable')
        .argParser((name: string, before: readonly string[]) => [...before, name])
        .default([], 'client'),
    )
    .option('--days <N>', 'how long new certificates are valid', wholeNumber(1, 3650), defaultDays)
    .option('--renew', 'renew all certificates now')
    .option('--new-ca', 'create a new CA, and keep trusting the old one until it is dropped')
    .option('--drop-old-ca', 'stop trusting all but the newest CA')
    .addHelpText('after', notes)
    .action(async (nodes: readonly string[], options: CertsOptions) => {
      const { certs } = await import('./certs.js');
      await certs(nodes, options);
    });
}
