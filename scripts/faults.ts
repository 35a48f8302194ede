// `npm run faults -- <options>`: runs the fault harness against the built package.
import { buildForTests } from './support/build.ts';
import { install } from './support/install.ts';
import { run } from './support/run.ts';
import { main } from './support/script.ts';

await main(async () => {
  // Verrou is not part of the default install.
  if (process.argv.includes('--compare')) install('tools/bench');
  await buildForTests();
  return await run(process.execPath, ['dist/harness/test/faults/harness/main.js', ...process.argv.slice(2)]);
});
