import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import { runNode } from '../../support/processes/run-node.js';
import { HOME, moduleOf, type Program, STAND_INS } from './program.js';

/** Has an error that must be found. Without it a check that does nothing would pass. */
const PROBE = join(HOME, 'probe.ts');

interface Found {
  readonly filename: string;
  readonly message: string;
  readonly labels: readonly { readonly span: { readonly line: number } }[];
}

/** What the type checker says of programs that were written to their paths, by the lines of the pages. */
export async function errorsOf(programs: readonly Program[]): Promise<string[]> {
  await writeFile(PROBE, 'export const probe: string = 1;\n');
  await writeFile(join(HOME, 'tsconfig.json'), JSON.stringify(await settings()));
  const rules = join(HOME, 'oxlint.json');
  await writeFile(rules, JSON.stringify({ categories: { correctness: 'off' }, options: CHECKS }));
  const args = ['node_modules/oxlint/bin/oxlint', '--config', rules, '--disable-nested-config', '--no-ignore'];
  const { output } = await runNode([...args, '--format=json', HOME]);
  const { diagnostics } = JSON.parse(output) as { readonly diagnostics: readonly Found[] };
  const found = diagnostics.map((one) => ({ ...one, path: resolve(one.filename) }));
  if (!found.some(({ path }) => path === PROBE)) throw new Error(`Types were not checked: ${output}`);
  return found
    .filter(({ path }) => path !== PROBE)
    .map(({ path, message, labels }) => {
      const program = programs.find((one) => one.path === path);
      const line = labels[0]?.span.line ?? 0;
      if (!program) return `${relative(HOME, path)}:${line}: ${message}`;
      // The first line of a file is 1.
      return `${program.snippet.page}:${program.snippet.line - program.added + line - 1}: ${message}`;
    });
}

const CHECKS = { typeAware: true, typeCheck: true };

/** The repository's own settings, and the types of packages that are not installed here. */
async function settings(): Promise<object> {
  const own = JSON.parse(await readFile('tsconfig.json', 'utf8')) as Settings;
  const paths = Object.entries(own.compilerOptions.paths).map(([name, to]) => [name, to.map((one) => resolve(one))]);
  const standIns = (await readdir(STAND_INS)).map((file) => [moduleOf(file), [join(STAND_INS, file)]]);
  const compilerOptions = { rootDir: resolve('.'), paths: Object.fromEntries([...paths, ...standIns]) as object };
  return { extends: resolve('tsconfig.json'), compilerOptions, include: ['.'] };
}

interface Settings {
  readonly compilerOptions: { readonly paths: Readonly<Record<string, readonly string[]>> };
}
