// `npm run faults -- <options>`: runs the fault harness against the built package.
import { buildForTests } from './support/build.mjs';
import { run } from './support/run.mjs';
import { main } from './support/script.mjs';

await main(async () => {
  await buildForTests();
  return await run(process.execPath, ['dist/test/faults/harness/main.js', ...process.argv.slice(2)]);
});
