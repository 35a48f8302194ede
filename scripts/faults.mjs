// `npm run faults -- <options>`: the fault laboratory, against the built package.
import './support/node-version.mjs';
import { build } from './support/build.mjs';
import { install } from './support/install.mjs';
import { buildLaboratory } from './support/laboratory.mjs';
import { main, run } from './support/run.mjs';

await main(async () => {
  await install({ tools: true });
  await build();
  await buildLaboratory();
  const { code } = await run(process.execPath, ['dist/test/faults/harness/main.js', ...process.argv.slice(2)]);
  return code;
});
