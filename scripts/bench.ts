// `npm run bench -- <names>`: runs benchmarks against the built package.
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { build } from './support/build.ts';
import { installCheckTools } from './support/check-tools.ts';
import { compile } from './support/compiler.ts';
import { install } from './support/install.ts';
import { run } from './support/run.ts';
import { main, ROOT } from './support/script.ts';

/** The `outDir` of bench/tsconfig.json. */
const OUTPUT = join(ROOT, '.tmp/bench');

await main(async () => {
  const args = process.argv.slice(2);

  install('tools/bench');
  // The formatter lays out the pages that the benchmarks write.
  await installCheckTools();
  await build();

  rmSync(OUTPUT, { recursive: true, force: true });
  await compile(['-p', 'bench', '--noCheck']);
  symlinkSync(join(ROOT, 'tools/bench/node_modules'), join(OUTPUT, 'node_modules'), 'junction');

  return await run(process.execPath, [join(OUTPUT, 'bench/main.js'), ...args]);
});
