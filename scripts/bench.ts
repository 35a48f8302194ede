// `npm run bench -- <names>`: runs benchmarks against the built package.
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { build } from './support/build.ts';
import { installCheckTools } from './support/check-tools.ts';
import { compile } from './support/compiler.ts';
import { install, installBetterSqlite3 } from './support/install.ts';
import { withInstallLock } from './support/install-lock.ts';
import { run } from './support/run.ts';
import { main, ROOT } from './support/script.ts';

/** The `outDir` of bench/tsconfig.json. */
const OUTPUT = join(ROOT, '.tmp/bench');

/** Installs what only some benchmarks need, and returns the environment in which they find it. */
async function prepareBenchmarks(args: string[]): Promise<NodeJS.ProcessEnv> {
  if (args.some((arg) => ['--render', '--help', '-h'].includes(arg))) return {};

  const names = args.filter((arg, i) => /^[a-z][\w-]*$/.test(arg) && !['--only', '--save'].includes(args[i - 1] ?? ''));
  const needsSqlite = names.length === 0 || names.includes('sqlite-uncontended');
  return needsSqlite ? await withInstallLock('better-sqlite3', installBetterSqlite3) : {};
}

await main(async () => {
  const args = process.argv.slice(2);

  install('tools/bench');
  // The formatter lays out the pages that the benchmarks write.
  await installCheckTools();
  await build();

  rmSync(OUTPUT, { recursive: true, force: true });
  await compile(['-p', 'bench', '--noCheck']);
  symlinkSync(join(ROOT, 'tools/bench/node_modules'), join(OUTPUT, 'node_modules'), 'junction');

  return await run(process.execPath, [join(OUTPUT, 'bench/main.js'), ...args], { env: await prepareBenchmarks(args) });
});
