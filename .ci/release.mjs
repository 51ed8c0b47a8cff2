/**
 * Implements `npm run release`, which writes the packages, the Helm chart and their checksums into
 * release/. The Dockerfile passes --package-only.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const out = path.join(root, 'release');
const readJson = (name) => JSON.parse(readFileSync(path.join(root, name), 'utf8'));
const manifest = readJson('package.json');
const archive = `tgcache-${manifest.version}.tgz`;
const { values } = parseArgs({ options: { 'package-only': { type: 'boolean' } } });

function run(cwd, program, ...args) {
  const env = { ...process.env, npm_config_loglevel: 'warn' };
  execFileSync(program, args, { cwd, env, stdio: ['ignore', 'inherit', 'inherit'] });
}

function findHelm() {
  const helm = [path.join(root, 'node_modules/.cache/helm/bin/helm'), 'helm'].find(
    (program) => spawnSync(program, ['version']).status === 0,
  );
  if (helm === undefined) throw new Error('the chart needs helm: install it, or run .ci/tools --all');
  return helm;
}

function packChart(dir) {
  run(root, findHelm(), 'package', 'examples/kubernetes/chart', '--destination', dir);
  if (!readdirSync(dir).includes(archive)) {
    throw new Error(`Chart.yaml must have the version of package.json, ${manifest.version}`);
  }
  const name = `chart-${archive}`;
  writeFileSync(path.join(out, name), readFileSync(path.join(dir, archive)));
}

/**
 * npm ignores the lock file of a package that it installs from a file. So the package contains its
 * dependencies, with the native code for all platforms.
 */
function packProgram(dir) {
  run(root, 'npm', 'pack', '--pack-destination', dir);
  run(dir, 'tar', '-xzf', archive);
  const folder = path.join(dir, 'package');
  const writeJson = (name, value) =>
    writeFileSync(path.join(folder, name), `${JSON.stringify(value, null, 2)}\n`);
  const lock = readJson('package-lock.json');
  for (const entry of Object.values(lock.packages)) {
    for (const field of ['os', 'cpu', 'libc']) delete entry[field];
  }
  writeJson('package-lock.json', lock);
  run(folder, 'npm', 'ci', '--omit=dev', '--ignore-scripts', '--no-audit', '--no-fund');
  const { scripts, devDependencies, overrides, ...released } = manifest;
  const bundled = { ...manifest.dependencies, ...manifest.optionalDependencies };
  writeJson('package.json', { ...released, bundleDependencies: Object.keys(bundled) });
  run(folder, 'npm', 'pack', '--pack-destination', out);
}

function writeChecksums() {
  const lines = readdirSync(out).map((name) => {
    const sum = createHash('sha256').update(readFileSync(path.join(out, name))).digest('hex');
    return `${sum}  ${name}\n`;
  });
  writeFileSync(path.join(out, 'SHA256SUMS'), lines.join(''));
  process.stdout.write(`\nrelease/SHA256SUMS:\n${lines.join('')}`);
}

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-release-'));
try {
  rmSync(out, { recursive: true, force: true });
  mkdirSync(out);
  if (!values['package-only']) packChart(dir);
  packProgram(dir);
  // Packing the program has compiled the client.
  if (!values['package-only']) run(root, process.execPath, 'cmd/pack-client.mjs', out);
  writeChecksums();
} catch (error) {
  console.error(`No release was built: ${error.message}`);
  process.exitCode = 1;
} finally {
  rmSync(dir, { recursive: true, force: true });
}
