// `npm run bench -- <names>`: runs benchmarks against the built package.
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { build } from './support/build.mjs';
import { installCheckTools } from './support/check-tools.mjs';
import { compile } from './support/compiler.mjs';
import { install, installBetterSqlite3 } from './support/install.mjs';
import { run } from './support/run.mjs';
import { main, ROOT } from './support/script.mjs';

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
  // Compiling better-sqlite3 takes minutes, and is repeated for each version of Node.
  const names = args.filter((arg) => /^[a-z][\w-]*$/.test(arg));
  const mayUseSqlite =
    names.length === 0 ||
    names.some((name) => !/^(postgres|mariadb|mysql|redis|mongodb|cassandra|zookeeper|fence|curator)/.test(name));
  return await run(process.execPath, [join(OUTPUT, 'bench/main.js'), ...args], {
    env: mayUseSqlite ? installBetterSqlite3() : {},
  });
});
