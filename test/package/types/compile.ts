import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { runNode } from '../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../support/rounds.js';

/** TypeScript 7 is several times faster. The full run adds version 6, which `nest build` uses. */
export const COMPILERS = IS_FULL_RUN ? ['typescript', 'typescript-7'] : ['typescript-7'];

const TSCONFIG = {
  compilerOptions: {
    module: 'nodenext',
    target: 'es2022',
    types: ['node'],
    strict: true,
    experimentalDecorators: true,
    skipLibCheck: true,
    noEmit: true,
  },
};

const ERROR = /^lines\.ts\((?<line>\d+),\d+\): error (?<message>.*(?:\n .*)*)\n/gm;

/** Type-checks the lines as one file, against the built package. Returns the errors of each line that has any. */
export async function findErrors(compiler: string, lines: readonly string[]): Promise<Map<string, string>> {
  await mkdir('.tmp', { recursive: true });
  const cwd = await mkdtemp(resolve('.tmp/types-'));
  try {
    await writeFile(join(cwd, 'tsconfig.json'), JSON.stringify(TSCONFIG));
    await writeFile(join(cwd, 'lines.ts'), lines.join('\n'));
    const { output } = await runNode([resolve('node_modules', compiler, 'bin/tsc'), '--pretty', 'false'], { cwd });
    expect(output.replace(ERROR, '')).toBe('');

    const errors = new Map<string, string>();
    for (const { groups } of output.matchAll(ERROR)) {
      const line = String(lines[Number(groups?.['line']) - 1]);
      errors.set(line, `${errors.get(line) ?? ''}${String(groups?.['message'])}\n`);
    }
    return errors;
  } finally {
    await rm(cwd, { recursive: true });
  }
}
