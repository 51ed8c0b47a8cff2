/** How the relay reads DATABASE_URL. test/system/relay compares that with psql. */
import pg from 'pg';
import { expect, it } from 'vitest';
import { readDatabaseUrl } from '../../src/relay/database-url.js';

function read(tail: string, env = {}) {
  const { preferred, fallback } = readDatabaseUrl(`postgres://${tail}`, env);
  const { user, password, host, port, database, ssl } = new pg.Client(preferred);
  return { user, password, host, port, database, ssl, mayFallBack: fallback !== null };
}

it("decodes the URL's parts as libpq does", () => {
  expect(read('a%40b:p%2F+%25#@[::1]:6432/my%20sh%C3%B6p')).toMatchObject({
    user: 'a@b',
    password: 'p/+%#',
    host: '::1',
    port: 6432,
    database: 'my shöp',
  });
  expect(read('db/one?dbname=a/b&password=c+d')).toMatchObject({
    database: 'a/b',
    password: 'c+d',
  });
});

it.each([
  ['db/shop', {}, { rejectUnauthorized: false }, true],
  ['db/shop?ssl=true', {}, { rejectUnauthorized: false }, false],
  ['db/shop', { PGSSLMODE: 'verify-full' }, {}, false],
  ['db/shop?sslmode=disable', { PGSSLMODE: 'require' }, false, false],
  ['db/shop?sslrootcert=system', {}, {}, false],
  ['%2Frun%2Fpostgresql/shop?sslmode=require', {}, false, false],
])('chooses the TLS options for %s with %o', (tail, env, ssl, mayFallBack) => {
  const found = read(tail, env);
  expect([found.ssl, found.mayFallBack]).toEqual([ssl, mayFallBack]);
});

it.each([
  ['a,b/shop', 'one address that always leads to the primary'],
  ['a:1,b:2/shop', 'one address that always leads to the primary'],
  ['db/shop?sslmode=allow', 'write one of verify-full'],
  ['db/shop?sslmode=verify-ca', 'needs sslrootcert=FILE'],
  ['db/shop?sslmode=require&sslrootcert=system', 'needs sslmode=verify-full'],
  ['db/shop?channel_binding=require', 'write one of prefer, disable'],
  ['db/shop?hostaddr=127.0.0.1', 'write the address as the host'],
  ['db/shop?schema=public', 'remove it'],
  ['db/shop?sslmode', 'NAME=VALUE'],
  ['app:secret@x@db/shop', 'percent-encoded'],
  ['app:secret%@db/shop', '%25'],
])('refuses %s, and says what to write', (tail, remedy) => {
  expect(() => read(tail)).toThrow(
    expect.objectContaining({ exitCode: 2, message: expect.stringContaining(remedy) }),
  );
  expect(() => read(tail)).not.toThrow('secret');
});
