// `npm run stryker`: runs mutation testing on lib/core and lib/keys. coverage/stryker/report.html shows the surviving
// mutants. `npm run stryker -- --mutate lib/core/queue/key-queue.ts` mutates only one file.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import Table from 'cli-table3';
import config from '../stryker.config.mjs';
import { build } from './support/build.mjs';
import { install } from './support/install.mjs';
import { run } from './support/run.mjs';
import { main, ROOT } from './support/script.mjs';
import { computeScores } from './support/stryker.mjs';

const REPORT = join(ROOT, config.jsonReporter.fileName);

await main(async () => {
  // Stryker uses every core for a long time, so give other processes priority.
  setPriority(10);
  rmSync(REPORT, { force: true });
  install('tools/stryker');
  // Some specs start processes that load the built package.
  await build();
  const stryker = ['tools/stryker/node_modules/@stryker-mutator/core/bin/stryker.js', 'run', ...process.argv.slice(2)];
  const code = await run(process.execPath, stryker);
  if (!existsSync(REPORT)) return code || 1;
  const folders = computeScores(JSON.parse(readFileSync(REPORT, 'utf8')));
  const table = new Table({ head: ['folder', 'mutants', 'detected', 'score'], style: { head: [], border: [] } });
  for (const { folder, all, detected, score } of folders) table.push([folder, all, detected, `${score.toFixed(1)} %`]);
  console.log(`${table}`);
  // Each folder must reach the threshold on its own.
  return folders.every(({ score }) => score >= config.thresholds.break) ? code : 1;
});
