import { readFileSync, renameSync } from 'node:fs';
import { basename, join } from 'node:path';
import { innerEnvironment } from '../support/install.ts';
import { capture } from '../support/run.ts';
import { ROOT, ScriptError } from '../support/script.ts';

const GUIDE = 'docs/integrations/bundlers.md';

/** Bundles a built application with the esbuild command of the manual, and returns the path of the bundle. */
export async function bundle(folder: string, isModule: boolean): Promise<string> {
  const { command, outfile } = readCommand(isModule ? 'ES modules' : 'CommonJS');
  await capture('sh', ['-c', command], { cwd: folder, env: innerEnvironment(), extendEnv: false, preferLocal: false });
  // Outside the project, the bundle can use neither its node_modules nor its package.json.
  const file = join(folder, '..', basename(outfile));
  renameSync(join(folder, outfile), file);
  if (!/\btransfer\(from\d+,/.test(readFileSync(file, 'utf8')))
    throw new ScriptError('esbuild did not rename `from`, so the transfer no longer checks a renamed parameter.');
  return file;
}

/** Finds the code block whose opening comment starts with `label`. */
function readCommand(label: string): { command: string; outfile: string } {
  const blocks = readFileSync(join(ROOT, GUIDE), 'utf8').split(/^```\w*\n/m);
  const command = blocks.find((block) => block.startsWith(`# ${label}`));
  const outfile = command?.match(/--outfile=(\S+)/)?.[1];
  if (!outfile) throw new ScriptError(`${GUIDE} has no code block that starts with "# ${label}" and sets --outfile.`);
  return { command, outfile };
}
