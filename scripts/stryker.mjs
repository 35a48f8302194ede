// `npm run stryker`: changes lib/core and lib/keys in thousands of small ways and asks the specs which they notice.
// `npm run stryker -- --mutate lib/core/queue/key-queue.ts` asks about one file. coverage/stryker/report.html shows the others.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import Table from 'cli-table3';
import config from '../stryker.config.mjs';
import { build } from './support/build.mjs';
import { install } from './support/install.mjs';
import { run } from './support/run.mjs';
import { main, ROOT } from './support/script.mjs';
import { scores } from './support/stryker.mjs';

const REPORT = join(ROOT, config.jsonReporter.fileName);

await main(async () => {
  // It takes all there is, for long: whatever else runs here goes first.
  setPriority(10);
  rmSync(REPORT, { force: true });
  install('tools/stryker');
  // Some specs start processes that load the built package.
  await build();
  const stryker = ['tools/stryker/node_modules/@stryker-mutator/core/bin/stryker.js', 'run', ...process.argv.slice(2)];
  const code = await run(process.execPath, stryker);
  if (!existsSync(REPORT)) return code || 1;
  const folders = scores(JSON.parse(readFileSync(REPORT, 'utf8')));
  const table = new Table({ head: ['folder', 'changes', 'noticed', 'score'], style: { head: [], border: [] } });
  for (const { folder, all, noticed, score } of folders) table.push([folder, all, noticed, `${score.toFixed(1)} %`]);
  console.log(`${table}`);
  // No folder makes up for another.
  return folders.every(({ score }) => score >= config.thresholds.break) ? code : 1;
});
