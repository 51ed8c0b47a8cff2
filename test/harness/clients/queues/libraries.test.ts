/** The manual gives the settings that `npm run queues` tries with a full memory. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { libraries } from './libraries.js';

const page = readFileSync(new URL('../../../../docs/develop/queues.md', import.meta.url), 'utf8');
const plain = (name: string) => name.toLowerCase().replace('.', '-');

it('docs/develop/queues.md gives the prefixes of each library', () => {
  const [table] = page.slice(page.indexOf('| library | `keep-prefixes` |')).split('\n\n');
  const rows = [...table!.matchAll(/^\| (.+?) \| `(.+?)` \|/gm)].slice(1);
  const given = rows.flatMap(([, names, prefixes]) =>
    names!.split(', ').map((name) => [plain(name), prefixes]),
  );
  const tried = libraries.map(({ name, prefixes }) => [name, prefixes]);
  expect(Object.fromEntries(given)).toEqual(Object.fromEntries(tried));
});
