/** docs/reference/errors.md and the program name the same errors. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('../../', import.meta.url));

it('the page of errors says what to do for each message of level error', () => {
  const errors = readFileSync(path.join(root, 'docs/reference/errors.md'), 'utf8');
  const files = ['src', 'cmd'].flatMap((folder) =>
    readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .map((name) => readFileSync(path.join(root, folder, name), 'utf8')),
  );
  const program = files.join('\n').replace(/['"`] \+\s*['"`]/g, '');
  // Errors that end the node are logged with their code.
  const codes = [...program.matchAll(/\(exit code 3\)\.\s*\*\/\s*\| '(\w+)'/g)];
  const texts = [...program.matchAll(/logger\.(?:error|fatal)\([^;]*?'([^']+)'\)/g)];
  const messages = [...codes, ...texts].map(([, message]) => message!);
  expect(messages).toEqual(expect.arrayContaining(['CORRUPT', 'INVARIANT', 'uncaught error']));
  const [, table = ''] = /## Log of a node\n([\s\S]*?)\n## /.exec(errors) ?? [];
  expect(messages.filter((message) => !table.includes(`\`${message}\``))).toEqual([]);
  const quoted = [...table.matchAll(/^\| (`[^|]*`) \|/gm)].flatMap(([, cell]) =>
    [...cell!.matchAll(/`([^`]+)`/g)].map(([, text]) => text!),
  );
  expect(
    quoted.filter((text) => !text.split('...').every((part) => program.includes(part.trim()))),
  ).toEqual([]);
});
