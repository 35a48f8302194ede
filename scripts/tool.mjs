// Runs a program of tools/checks in the repository's root, as in `node scripts/tool.mjs oxlint lib`.
import { installCheckTools, WITH_CHECK_TOOLS } from './support/check-tools.mjs';
import { run } from './support/run.mjs';
import { main } from './support/script.mjs';

await main(async () => {
  const [program, ...args] = process.argv.slice(2);
  await installCheckTools();
  return await run(program, args, WITH_CHECK_TOOLS);
});
