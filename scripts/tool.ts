// Runs a program of tools/checks in the repository's root, as in `node scripts/tool.ts oxlint lib`.
import { installCheckTools, WITH_CHECK_TOOLS } from './support/check-tools.ts';
import { run } from './support/run.ts';
import { main, ScriptError } from './support/script.ts';

await main(async () => {
  const [program, ...args] = process.argv.slice(2);
  if (!program) throw new ScriptError('Name a program of tools/checks, such as oxlint.', 2);
  await installCheckTools();
  return await run(program, args, WITH_CHECK_TOOLS);
});
