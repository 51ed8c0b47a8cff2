/**
 * Installs Keyv's own tests of a store. They are no dependency of this project, because they depend
 * on sqlite3, which they never import, and which may need a compiler.
 */
import { createRequire } from 'node:module';
import { afterAll } from 'vitest';
import { ClientProject } from './client-project.js';

type Suite = (vitest: object, Keyv: unknown, newStore: () => unknown) => void;
type Suites = Record<'default' | 'keyvApiTests' | 'keyvValueTests' | 'keyvNamespaceTest', Suite>;

export async function loadKeyvSuites(): Promise<Suites> {
  const project = new ClientProject();
  afterAll(() => project.remove());
  await project.install('--ignore-scripts', '@keyv/test-suite@2.1.2', 'keyv@5.6.0');
  return createRequire(`${project.dir}/`)('@keyv/test-suite');
}
