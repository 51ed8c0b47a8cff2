/**
 * Every command on the pages for installing, moving and production stands where a test runs it: in
 * a block of `sh` or `bash`. The tests of the `bash` blocks fail if they have left one out. They
 * are .ci/install.mjs, and moving.slow.test.ts and production.slow.test.ts in test/system/examples.
 */
import { describe, expect, it } from 'vitest';
import { nextSteps } from '../../cmd/restore.js';
import { blocksOf, commandsOf, TypedPage } from './typed-page.js';

const programs = 'npm|npx|node|tgcache-node|redis-cli|redis-server|curl|sudo|systemctl|git|docker';
const isCommand = new RegExp(`^(\\$ |(${programs}) )`);

/** Returns the commands in the sentences, tables and other blocks of a page that no test runs. */
function strayCommands(text: string): string[] {
  const run = ['sh', 'bash'].flatMap((language) => blocksOf(text, language)).flatMap(commandsOf);
  const fence = /^( *)```\w*\n([\s\S]*?)^\1```$/gm;
  const lines = [...text.matchAll(fence)].flatMap(([, , block]) => commandsOf(block!));
  const spans = [...text.replace(fence, '').matchAll(/`([^`]+)`/g)].map(([, span]) =>
    span!.replace(/\s+/g, ' '),
  );
  // A sentence may name the beginning of a command that a block has in full.
  return [...lines, ...spans].filter(
    (each) => isCommand.test(each) && !run.some((command) => command.startsWith(each)),
  );
}

describe('commands that no test runs', () => {
  it.each(['install', 'operate/migration', 'operate/production'])(
    'are not on the page %s',
    (name) => {
      expect(strayCommands(TypedPage.read(`docs/${name}.md`).text)).toEqual([]);
    },
  );

  it('are found in sentences and in blocks of other languages', () => {
    const text = 'Run `npm\nci` or `npm start`.\n```\n$ ls\n```\n```sh\nnpm start -- --tls\n```\n';
    expect(strayCommands(text)).toEqual(['$ ls', 'npm ci']);
  });

  it('remain when a test has taken the others', () => {
    const page = new TypedPage('1. Run:\n   ```bash\n   a \\\n     1\n   b\n   a 2\n   ```\n');
    expect([page.take('a'), page.take('a'), page.untaken]).toEqual(['a 1', 'a 2', ['b']]);
    expect(() => page.take('a')).toThrow('no further command');
  });
});

it('the production guide leads to a cluster and a connected application within 400 words', () => {
  const { text } = TypedPage.read('docs/operate/production.md');
  const [, start] = /^(.*?cluster status.*?from_url.*?)^## /ms.exec(text)!;
  expect(start!.split(/\s+/).length).toBeLessThanOrEqual(400);
});

it.each([
  ['docs/operate/backups.md', '## Restore', "empty every node's data directory"],
  ['examples/kubernetes/README.md', '## Restore a backup', 'kubectl delete pvc'],
])('%s checks a backup before it deletes the data', (name, heading, deletion) => {
  const { text } = TypedPage.read(name);
  const section = text.slice(text.indexOf(heading));
  expect(section).toContain(deletion);
  expect(section.slice(0, section.indexOf(deletion))).toContain('tgcache-node backup check');
});

it('the Kubernetes recovery quotes the message that allows deleting the other disks', () => {
  const { text } = TypedPage.read('examples/kubernetes/README.md');
  const [, quoted] = /only continue if the last command reports[^`]*`([^`]+)`/.exec(text)!;
  expect(nextSteps({ id: 'tgcache-0', dataDir: 'no-cluster/data' })).toContain(quoted);
});
