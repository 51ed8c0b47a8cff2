/** The relay reaches the same database as psql, and uses TLS whenever psql does. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { waitFor } from '../../harness/processes/clusters.js';
import { poolAt } from '../../harness/processes/shared/postgres.js';
import { makeTemporaryDir, removeDir } from '../../harness/processes/shared/runner.js';
import { needs } from '../../harness/processes/tools.js';
import { Shop, sharedServer } from '../client/postgres/shop.js';
import { RelayShell } from './relays.js';

const server = sharedServer();
const dir = makeTemporaryDir();
const certificate = path.join(dir, 'root.crt');
afterAll(() => removeDir(dir));

beforeAll(async () => {
  needs('openssl');
  const pool = poolAt(server().port);
  const subject = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=DNS:localhost'];
  const request = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', '-', ...subject];
  const pem = execFileSync('openssl', request, { encoding: 'utf8', stdio: 'pipe' });
  // The server writes the files itself, because it has to own them.
  const write = (name: string, text: string) =>
    pool.query(`COPY (SELECT unnest(string_to_array('${text}', E'\\n')))
      TO PROGRAM 'umask 077; cat >${name}'`);
  await write('server.crt', pem);
  await write('server.key', pem);
  await write(
    'pg_hba.conf',
    'hostnossl all strict all reject\nhostssl all plain all reject\nhost all all all trust',
  );
  const statements = [
    'CREATE ROLE strict SUPERUSER LOGIN',
    'CREATE ROLE plain SUPERUSER LOGIN',
    'ALTER SYSTEM SET ssl = on',
    'SELECT pg_reload_conf()',
  ];
  for (const text of statements) await pool.query(text);
  await waitFor('TLS', async () => (await pool.query('SHOW ssl')).rows[0].ssl === 'on' || null);
  writeFileSync(certificate, pem);
  await pool.end();
});

it.each([
  ['postgres@127.0.0.1:PORT/NAME', true],
  ['strict@127.0.0.1:PORT/NAME', true],
  ['plain@127.0.0.1:PORT/NAME', false],
  ['strict@127.0.0.1:PORT/NAME?sslmode=require', true],
  ['plain@127.0.0.1:PORT/NAME?sslmode=require', null],
  ['postgres@127.0.0.1:PORT/?dbname=NAME&sslmode=disable', false],
  ['/other?host=127.0.0.1&port=PORT&user=strict&dbname=NAME', true],
  ['postgres@localhost:PORT/NAME?sslmode=verify-full&sslrootcert=CA', true],
  ['postgres@127.0.0.1:PORT/NAME?sslmode=verify-ca&sslrootcert=CA', true],
  ['postgres@127.0.0.1:PORT/NAME?sslmode=verify-full&sslrootcert=CA', null],
  ['postgres@localhost:PORT/NAME?sslmode=verify-full', null],
])('postgres://%s has the same effect in both', async (tail, usesTls) => {
  const shop = await Shop.createEmpty(server());
  await shop.sql(`CREATE TABLE logins (ssl boolean);
    CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS
      'BEGIN INSERT INTO public.logins SELECT ssl FROM pg_stat_ssl
        WHERE pid = pg_backend_pid(); END';
    CREATE EVENT TRIGGER note ON ddl_command_end WHEN TAG IN ('CREATE SCHEMA')
      EXECUTE FUNCTION note()`);
  const shell = new RelayShell(server(), shop.database, '');
  const filled = tail.replace('PORT', String(server().port)).replace('NAME', shop.database);
  shell.env.DATABASE_URL = `postgres://${filled.replace('=CA', `=${certificate}`)}`;
  const outcomes = [
    await shell.attempt('psql "$DATABASE_URL" -c "CREATE SCHEMA typed"'),
    await shell.attempt('tgcache-node relay install'),
  ];
  expect(outcomes.map(({ code }) => code)).toEqual(usesTls === null ? [2, 1] : [0, 0]);
  expect(await shop.sql('TABLE logins')).toEqual(usesTls === null ? [] : [usesTls, usesTls]);
});
