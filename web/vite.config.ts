/** Builds the files of the console: `vite build web`. */
import { createGenerator } from 'ts-json-schema-generator';
import { defineConfig, type Plugin } from 'vite';

/**
 * Vite wraps each import() in code that loads style sheets first. The console has only one, which
 * the page loads itself, so this code would be dead weight.
 */
const plainImports: Plugin = {
  name: 'plain-imports',
  enforce: 'pre',
  load: (id) =>
    id.endsWith('vite/preload-helper.js') ? 'export const __vitePreload = (load) => load();' : null,
};

/** Writes the schemas of the answers of nodes, from their types, for the OpenAPI document. */
const answerSchemas: Plugin = {
  name: 'answer-schemas',
  generateBundle() {
    const generator = createGenerator({
      // The option `path` would treat characters in the clone's own path as part of a pattern.
      tsconfig: `${import.meta.dirname}/tsconfig.schemas.json`,
      type: '*',
      expose: 'export',
      jsDoc: 'basic',
      // The types are checked by the build. Later releases may add fields.
      skipTypeCheck: true,
      additionalProperties: true,
    });
    const { definitions } = generator.createSchema('*');
    const source = JSON.stringify(definitions).replaceAll(
      '#/definitions/',
      '#/components/schemas/',
    );
    this.emitFile({ type: 'asset', fileName: 'schemas.json', source });
  },
};

export default defineConfig({
  // A proxy may serve the console below any path.
  base: './',
  publicDir: false,
  logLevel: 'warn',
  // Vite doesn't find this file by itself if the clone's path contains a '#'.
  tsconfig: 'tsconfig.json',
  plugins: [plainImports, answerSchemas],
  build: {
    outDir: '../dist/web',
    emptyOutDir: true,
    // The only path that nodes do not treat as a command.
    assetsDir: 'web',
    modulePreload: false,
    // The schemas take most of the time.
    rolldownOptions: { checks: { pluginTimings: false } },
    // The notices of all bundled packages, which their licences require in each copy.
    license: { fileName: 'web/licenses.txt' },
  },
});
