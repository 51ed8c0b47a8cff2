/** A node maps a stack trace to the compiled files when it prints it, and at no other time. */
import { execFileSync } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { TestCluster } from '../../harness/processes/clusters.js';
import { compiledUrl } from '../../harness/processes/shared/compiled.js';

/**
 * Reports each source map that the node reads. Whenever the node listens on a port, it creates an
 * error and reads its stack trace, as Node.js does for a failed write. On SIGWINCH, it throws the
 * first of these errors.
 */
const preload = `
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  import { Server } from 'node:net';
  const { readFileSync } = fs;
  fs.readFileSync = (file, options) => {
    if (String(file).endsWith('.js.map')) console.log('read a source map');
    return readFileSync(file, options);
  };
  syncBuiltinESMExports();
  const { listen } = Server.prototype;
  const errors = [];
  Server.prototype.listen = function (...args) {
    errors.push(new Error('planted'));
    if (errors.at(-1).stack.includes('/dist/bundle/')) console.log('traced the bundle');
    return listen.apply(this, args);
  };
  process.on('SIGWINCH', () => { throw errors[0]; });`;

it('a node reads source maps only for an error that it logs', async () => {
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(preload)}`;
  const cluster = await TestCluster.start({ nodes: 1, env: () => ({ NODE_OPTIONS }) });
  onTestFinished(() => cluster.destroy());
  expect(cluster.log('n1')).not.toContain('read a source map');
  expect(cluster.log('n1')).toContain('traced the bundle');

  cluster.expectExit('n1');
  process.kill(Number((await cluster.info('n1', 'server')).get('process_id')), 'SIGWINCH');
  expect(await cluster.ending('n1')).toBe(3);
  const lines = cluster.log('n1').split('\n');
  const { err } = JSON.parse(lines.find((line) => line.includes('uncaught error'))!);
  expect(err).toMatchObject({ type: 'Error', message: 'planted' });
  expect(err.stack).toContain(compiledUrl('src/'));
  expect(err.stack).not.toContain('/dist/bundle/');
});

it('the logger maps stack traces, and leaves other values unchanged', () => {
  const script = `
    import { makeLogger } from ${JSON.stringify(compiledUrl('src/log.js'))};
    const logger = await makeLogger('notice', 'n1', (stack) => stack.replace('bundled', 'mapped'));
    const err = Object.assign(new TypeError('no'), { stack: 'bundled', code: 'E' });
    logger.error({ err, error: 'bundled', key: 'bundled' }, 'first');
    logger.error({ err: null, error: 7 }, 'second');`;
  const words = ['--input-type=module', '--eval', script];
  const lines = execFileSync(process.execPath, words, { encoding: 'utf8' }).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    {
      err: { type: 'TypeError', message: 'no', stack: 'mapped', code: 'E' },
      error: 'mapped',
      key: 'bundled',
    },
    { err: null, error: 7 },
  ]);
});
