import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * Matches TypeScript's CommonJS output for `import()`. It has to be rewritten, because bundlers only tolerate a missing
 * package if its `require` is directly inside the `try` block, not in a nested function.
 */
const DEFERRED_REQUIRE = /Promise\.resolve\(\)\.then\(\(\) => (__importStar\(require\([^()]+\)\))\)/g;

/**
 * Converts a folder of ES modules to CommonJS, and copies their type declarations. Jest and other tools that cannot
 * `require()` ES modules use this copy.
 */
export async function writeCommonJs(from, to) {
  // Imported on demand: loading TypeScript takes longer than finding that the build is up to date.
  const { default: ts } = await import('typescript');
  const compilerOptions = { module: ts.ModuleKind.CommonJS, target: ts.ScriptTarget.ESNext, esModuleInterop: true };
  for (const file of readdirSync(from, { recursive: true })) {
    const [source, target] = [join(from, file), join(to, file)];
    mkdirSync(dirname(target), { recursive: true });
    if (file.endsWith('.d.ts')) cpSync(source, target);
    if (!file.endsWith('.js')) continue;
    const { outputText } = ts.transpileModule(readFileSync(source, 'utf8'), { fileName: source, compilerOptions });
    writeFileSync(
      target,
      outputText.replace(DEFERRED_REQUIRE, 'Promise.resolve($1)').replaceAll('import.meta.url', '__filename'),
    );
  }
  writeFileSync(join(to, 'package.json'), '{ "type": "commonjs" }\n');
}
