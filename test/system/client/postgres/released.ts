/** Creates the schemas that earlier releases installed, which databases may still have. */
import { readFileSync } from 'node:fs';
import type pg from 'pg';
import { type PostgresSource, postgres } from '../../../../src/client/index.js';

export type Installer = Pick<PostgresSource, 'install' | 'watch'>;

/** `release` is `current`, or the name of a file in `released/`. */
export function installerOf(release: string, pool: pg.Pool): Installer {
  if (release === 'current') return postgres(pool);
  const file = new URL(`released/${release}.sql`, import.meta.url);
  return {
    async install() {
      await pool.query(readFileSync(file, 'utf8'));
    },
    async watch(table, { prefix, keys = [], tags = [] }) {
      await pool.query('SELECT tgcache.watch($1, $2, $3, $4)', [table, prefix, keys, tags]);
    },
  };
}
