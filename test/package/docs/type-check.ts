import { readdir, writeFile } from 'node:fs/promises';
import { delimiter, join, relative, resolve } from 'node:path';
import ts from 'typescript';
import { runNode } from '../../support/processes/run-node.js';
import { OUTPUT_DIR, toModuleName, type Program, TYPE_STUBS_DIR } from './program.js';

/** A file with a deliberate type error. If that error is not reported, the type check did not run. */
const PROBE = join(OUTPUT_DIR, 'probe.ts');

const TOOLS = resolve('tools/checks/node_modules');

interface Diagnostic {
  readonly filename: string;
  readonly message: string;
  readonly labels: readonly { readonly span: { readonly line: number } }[];
}

/** Type-checks programs that are already written to disk. Returns the errors, with the line numbers of the pages. */
export async function typeCheck(programs: readonly Program[]): Promise<string[]> {
  await writeFile(PROBE, 'export const probe: string = 1;\n');
  await writeFile(join(OUTPUT_DIR, 'tsconfig.json'), JSON.stringify(await createTsconfig()));
  const rules = join(OUTPUT_DIR, 'oxlint.json');
  await writeFile(rules, JSON.stringify({ categories: { correctness: 'off' }, options: OXLINT_OPTIONS }));
  const args = [join(TOOLS, 'oxlint/bin/oxlint'), '--config', rules, '--disable-nested-config', '--no-ignore'];
  // oxlint looks for its type checker on the PATH.
  const env = { ...process.env, PATH: [join(TOOLS, '.bin'), process.env['PATH']].join(delimiter) };
  const { output } = await runNode([...args, '--format=json', OUTPUT_DIR], { env });
  const { diagnostics } = JSON.parse(output) as { readonly diagnostics: readonly Diagnostic[] };
  const found = diagnostics.map((item) => ({ ...item, path: resolve(item.filename) }));
  if (!found.some(({ path }) => path === PROBE)) throw new Error(`Types were not checked: ${output}`);
  return found
    .filter(({ path }) => path !== PROBE)
    .map(({ path, message, labels }) => {
      const program = programs.find((item) => item.path === path);
      const line = labels[0]?.span.line ?? 0;
      if (!program) return `${relative(OUTPUT_DIR, path)}:${line}: ${message}`;
      // Line numbers start at 1.
      return `${program.snippet.page}:${program.snippet.line - program.addedLines + line - 1}: ${message}`;
    });
}

const OXLINT_OPTIONS = { typeAware: true, typeCheck: true };

/** Creates a tsconfig that extends the repository's and maps packages that are not installed to their type stubs. */
async function createTsconfig(): Promise<object> {
  const base = ts.readConfigFile('tsconfig.json', (path) => ts.sys.readFile(path)).config as Tsconfig;
  const paths = Object.entries(base.compilerOptions.paths).map(([name, to]) => [name, to.map((item) => resolve(item))]);
  const stubs = (await readdir(TYPE_STUBS_DIR)).map((file) => [toModuleName(file), [join(TYPE_STUBS_DIR, file)]]);
  const compilerOptions = { rootDir: resolve('.'), paths: Object.fromEntries([...paths, ...stubs]) as object };
  return { extends: resolve('tsconfig.json'), compilerOptions, include: ['.'] };
}

interface Tsconfig {
  readonly compilerOptions: { readonly paths: Readonly<Record<string, readonly string[]>> };
}
