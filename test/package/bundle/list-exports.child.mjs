// Prints each export of each entry point, with its type and its name.
// Usage: node list-exports.child.mjs <folder in dist>
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';

const [form] = process.argv.slice(2);
const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
// `@nestjs/locks` is not installed. nestjs-locks.spec.ts loads its entry point.
const subpaths = Object.keys(exports).filter((subpath) => !['./package.json', './nestjs-locks'].includes(subpath));

for (const subpath of subpaths) {
  const file = exports[subpath].default.default.replace('./dist/lib/', '');
  const path = resolve('dist', form, file);
  const loaded = form === 'commonjs' ? createRequire(import.meta.url)(path) : await import(path);
  for (const name of Object.keys(loaded).sort()) console.log(file, name, typeof loaded[name], loaded[name].name);
}
