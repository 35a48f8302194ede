import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compile } from './compiler.ts';
import { ROOT } from './script.ts';

const MODULES = join(ROOT, 'dist/lib');
const COPY = join(ROOT, 'dist/commonjs');

/**
 * Matches TypeScript's CommonJS output for `import()`. It has to be rewritten, because bundlers only tolerate a missing
 * package if its `require` is directly inside the `try` block, not in a nested function.
 */
const DEFERRED_REQUIRE = /Promise\.resolve\(\)\.then\(\(\) => (__importStar\(require\([^()]+\)\))\)/g;

function rewrite(file: string): void {
  const code = readFileSync(file, 'utf8');
  writeFileSync(
    file,
    code.replace(DEFERRED_REQUIRE, 'Promise.resolve($1)').replaceAll('import.meta.url', '__filename'),
  );
}

/**
 * Converts the ES modules in dist/lib to CommonJS, and copies their type declarations. Jest and other tools that cannot
 * `require()` ES modules use this copy.
 */
export async function writeCommonJs(): Promise<void> {
  await compile(['-p', 'lib/tsconfig.commonjs.json']);
  for (const file of readdirSync(MODULES, { recursive: true, encoding: 'utf8' })) {
    if (file.endsWith('.d.ts')) cpSync(join(MODULES, file), join(COPY, file));
    if (file.endsWith('.js')) rewrite(join(COPY, file));
  }
  writeFileSync(join(COPY, 'package.json'), '{ "type": "commonjs" }\n');
}
