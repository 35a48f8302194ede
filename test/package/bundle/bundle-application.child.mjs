// Bundles a small application with tree shaking, and runs it.
// Usage: node bundle-application.child.mjs <folder in dist> <format of the bundle>
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build } from 'rolldown';

const [form, format] = process.argv.slice(2);
const APPLICATION = `
  import { HttpException } from '@nestjs/common';
  import { LockBusyError, Locker, memory } from ${JSON.stringify(resolve('dist', form, 'index.js'))};

  const locker = new Locker(memory({ singleProcess: true }));
  locker
    .using('order:1', ({ key }) => console.log(key, LockBusyError.prototype instanceof HttpException))
    .finally(() => locker.close());`;

// Inside the checkout, so that the bundle finds the other packages.
mkdirSync('.tmp', { recursive: true });
const folder = mkdtempSync(resolve('.tmp/application-'));
try {
  const input = join(folder, 'main.js');
  const file = join(folder, format === 'esm' ? 'bundle.mjs' : 'bundle.cjs');
  writeFileSync(input, APPLICATION);
  await build({
    input,
    external: /^[@a-z]/,
    platform: 'node',
    tsconfig: false,
    // As in esbuild's CommonJS output.
    transform: { define: format === 'cjs' ? { 'import.meta.url': 'undefined' } : {} },
    output: { file, format, codeSplitting: false },
  });
  await import(file);
} finally {
  rmSync(folder, { recursive: true });
}
