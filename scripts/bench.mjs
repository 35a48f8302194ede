// `npm run bench -- <names>`: runs benchmarks against the built package.
import { cpSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { build } from './support/build.mjs';
import { installCheckTools } from './support/check-tools.mjs';
import { compile } from './support/compiler.mjs';
import { install } from './support/install.mjs';
import { installNode, runOnNode } from './support/other-node.mjs';
import { run } from './support/run.mjs';
import { main, ROOT, ScriptError } from './support/script.mjs';

/** The `outDir` of bench/tsconfig.json. */
const OUTPUT = join(ROOT, '.tmp/bench');

/** Returns the value of `--node`, and the other arguments. */
function takeNodeOption(args) {
  const split = args.flatMap((arg) => (arg.startsWith('--node=') ? ['--node', arg.slice('--node='.length)] : arg));
  const at = split.indexOf('--node');
  if (at < 0) return { node: undefined, args };

  const node = split[at + 1] ?? '';
  if (!/^\d+$/.test(node)) throw new ScriptError('--node needs a version, such as 24.', 2);
  if (at !== split.lastIndexOf('--node')) throw new ScriptError('--node may be given only once.', 2);
  return { node, args: split.toSpliced(at, 2) };
}

/**
 * Installs a copy of better-sqlite3 for this version of Node, and returns its `node_modules`. Compiling it takes
 * minutes, so the benchmarks must not replace the copy of the tests, which may run on another version.
 */
function installSqliteCopy() {
  const folder = `node_modules/.cache/bench/better-sqlite3-${process.versions.modules}`;
  for (const file of ['.npmrc', 'package.json', 'package-lock.json']) {
    cpSync(join(ROOT, 'tools/better-sqlite3', file), join(ROOT, folder, file));
  }

  install(folder, { runScripts: true });
  return join(ROOT, folder, 'node_modules');
}

/** Installs what only some benchmarks need, and returns the environment in which they find it. */
async function prepareBenchmarks(args) {
  if (args.some((arg) => ['--render', '--help', '-h'].includes(arg))) return {};

  const names = args.filter((arg, i) => /^[a-z][\w-]*$/.test(arg) && !['--only', '--save'].includes(args[i - 1]));
  const isSelected = (name) => names.length === 0 || names.includes(name);
  const env = {};
  if (isSelected('sqlite-uncontended')) env.NODE_PATH = installSqliteCopy();
  if (isSelected('postgres-cpu-node-20')) env.BENCH_NODE_20 = await installNode(20);
  return env;
}

await main(async () => {
  const { node, args } = takeNodeOption(process.argv.slice(2));
  if (node !== undefined) return await runOnNode(node, ['scripts/bench.mjs', ...args]);

  install('tools/bench');
  // The formatter lays out the pages that the benchmarks write.
  await installCheckTools();
  await build();

  rmSync(OUTPUT, { recursive: true, force: true });
  await compile(['-p', 'bench', '--noCheck']);
  symlinkSync(join(ROOT, 'tools/bench/node_modules'), join(OUTPUT, 'node_modules'), 'junction');

  return await run(process.execPath, [join(OUTPUT, 'bench/main.js'), ...args], { env: await prepareBenchmarks(args) });
});
