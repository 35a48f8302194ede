import { join } from 'node:path';
import { areToolsInstalled, installTools } from './install-tools.ts';
import { ROOT } from './script.ts';

/** The options with which `capture()` and `run()` find the programs of tools/checks. */
export const WITH_CHECK_TOOLS = { localDir: join(ROOT, 'tools/checks') };

/** Installs the linter, the formatter and the other packages of tools/checks, unless they are up to date. */
export async function installCheckTools(): Promise<void> {
  if (!areToolsInstalled('checks')) await installTools('checks');
}
