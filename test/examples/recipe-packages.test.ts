/** test/system/relay installs these packages, and runs applications with them. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const read = (name: string) => readFileSync(new URL(`../../${name}`, import.meta.url), 'utf8');

it.each(['django/pyproject.toml', 'rails/tgcache-rails.gemspec', 'laravel/composer.json'])(
  '%s has the version of package.json',
  (name) => {
    const [, version] = /\bversion"? ?[=:] "(.*)"/.exec(read(`examples/${name}`))!;
    expect(version).toBe(JSON.parse(read('package.json')).version);
  },
);
