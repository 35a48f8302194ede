import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parsePackOutput } from '../../../scripts/support/pack-output.ts';
import { npm } from '../../../scripts/support/run.ts';
import { listPinOptions } from '../../versions.mjs';
import { prepareOnce } from '../servers/prepared-data.js';

/** A file next to the tarball that lists the tarball's paths. */
const CONTENTS_FILE = 'contents.json';

export interface Packed {
  /** A temporary folder outside this repository, so that nothing in it resolves to the repository's `node_modules`. */
  readonly folder: string;
  readonly tarball: string;
  readonly files: readonly string[];
  remove(): Promise<void>;
}

/** Packs what `npm publish` would publish. `npm pack` runs only once per test run. */
export async function pack(): Promise<Packed> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-packed-'));
  const packed = join(folder, 'packed');
  await prepareOnce('npm pack', packed, async () => {
    await mkdir(packed);
    const output = await runNpm('.', 'pack', '--json', '--ignore-scripts', '--pack-destination', packed);
    const { files } = parsePackOutput(output);
    await writeFile(join(packed, CONTENTS_FILE), JSON.stringify(files.map(({ path }) => path).sort()));
  });
  const [tarball = ''] = (await readdir(packed)).filter((file) => file !== CONTENTS_FILE);
  return {
    folder,
    tarball: join(packed, tarball),
    files: JSON.parse(await readFile(join(packed, CONTENTS_FILE), 'utf8')) as string[],
    remove: () => rm(folder, { recursive: true, force: true }),
  };
}

/**
 * Runs npm in a folder and returns its stdout. An installation gets the versions of `PUBLISHED_BEFORE`. With
 * `--prefer-offline`, it gets older ones if npm's cache is older than that day.
 */
export function runNpm(folder: string, ...args: string[]): Promise<string> {
  return npm([...args, ...listPinOptions(), '--prefix', folder]);
}
