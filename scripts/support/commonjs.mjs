import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * How TypeScript writes `import()` for CommonJS. Bundlers accept a missing package only where its `require` stands in the `try`
 * block itself, and not in a function within.
 */
const LATER = /Promise\.resolve\(\)\.then\(\(\) => (__importStar\(require\([^()]+\)\))\)/g;

/**
 * Writes a folder of ES modules once more as CommonJS, with the same types: for Jest, and for whatever else cannot `require()`
 * ES modules.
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
    writeFileSync(target, outputText.replace(LATER, 'Promise.resolve($1)').replaceAll('import.meta.url', '__filename'));
  }
  writeFileSync(join(to, 'package.json'), '{ "type": "commonjs" }\n');
}
