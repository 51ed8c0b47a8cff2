/** Installs the recipes' packages as their READMEs say, but without the network. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { onTestFinished } from 'vitest';
import { TypedPage } from '../../docs/typed-page.js';
import { makeTemporaryDir, removeDir } from '../../harness/processes/shared/runner.js';
import { needs, python } from '../../harness/processes/tools.js';

export const examples = path.join(import.meta.dirname, '../../../examples');

/** The variables with which a program finds its package. */
export type PackageEnv = Record<string, string>;

/** Returns an empty project, the example's README, and a shell in the project. */
function prepare(example: string) {
  const dir = makeTemporaryDir();
  onTestFinished(() => removeDir(dir));
  const [clone, project] = [path.join(dir, 'tgcache'), path.join(dir, 'project')];
  cpSync(path.join(examples, example), path.join(clone, 'examples', example), { recursive: true });
  mkdirSync(project);
  const url = `file://${clone}`;
  const run = (script: string, more: PackageEnv = {}) => {
    const env = { ...process.env, HOME: dir, CLONE: clone, GIT_URL: url, ...more };
    execFileSync('bash', ['-ec', script], { cwd: project, env, stdio: 'pipe' });
  };
  run(`cd "$CLONE"; git init -q; git add .; git -c user.name=test -c user.email= commit -qm test`);
  return { project, url, run, page: TypedPage.read(`examples/${example}/README.md`) };
}

export function installDjango(): PackageEnv {
  needs('setuptools');
  const { project, run, page } = prepare('django');
  const flags = `--no-index --no-deps --no-build-isolation --upgrade --target "${project}"`;
  for (const command of [page.take('pip install'), page.take('pip install')])
    run(`${python} -m ${command} ${flags}`);
  return { PYTHONPATH: project };
}

export function installRails(): PackageEnv {
  needs('bundler');
  const { project, url, run, page } = prepare('rails');
  const BUNDLE_GEMFILE = path.join(project, 'Gemfile');
  writeFileSync(BUNDLE_GEMFILE, /^gem .*/m.exec(page.text)![0].replace('GIT_URL', url));
  const env = { BUNDLE_GEMFILE, GEM_HOME: path.join(project, 'gems') };
  run('bundle install', env);
  return { ...env, RUBYOPT: '-rbundler/setup' };
}

export function installLaravel(): PackageEnv {
  needs('composer');
  const { project, run, page } = prepare('laravel');
  // Debian's packages stand in for those that the framework would bring.
  const replace = { 'illuminate/cache': '8.83.0', 'illuminate/redis': '8.83.0' };
  const manifest = { replace, repositories: { 'packagist.org': false } };
  writeFileSync(path.join(project, 'composer.json'), JSON.stringify(manifest));
  const env = {
    COMPOSER_DISABLE_NETWORK: '1',
    COMPOSER_NO_INTERACTION: '1',
    COMPOSER_NO_AUDIT: '1',
  };
  run(`${page.take('composer config')}\n${page.take('composer require')}\nrm -r "$CLONE"`, env);
  return { COMPOSER_AUTOLOAD: path.join(project, 'vendor/autoload.php') };
}
