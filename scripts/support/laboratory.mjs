import { run, Trouble } from './run.mjs';

/** Compiles the laboratory, whose processes run the built package. The linter checks its types. */
export async function buildLaboratory({ signal } = {}) {
  const tsc = ['node_modules/typescript/bin/tsc', '-p', 'test/faults/harness', '--noCheck'];
  const { code, output } = await run(process.execPath, tsc, { stdio: ['ignore', 'pipe', 'pipe'], signal });
  if (code !== 0) throw new Trouble(`${output}\nThe build of the laboratory failed.`, code);
}
