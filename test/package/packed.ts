import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { npm } from '../../scripts/support/run.mjs';
import { preparedOnce } from '../support/servers/prepared-data.js';

/** Beside the tarball: the paths in it. */
const CONTENTS = 'contents.json';

export interface Packed {
  /** A folder of its own, outside this package: nothing in it resolves to our `node_modules`. */
  readonly folder: string;
  readonly tarball: string;
  readonly files: readonly string[];
  remove(): Promise<void>;
}

/** Packs what `npm publish` would publish; only once per run of the specs. */
export async function pack(): Promise<Packed> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-packed-'));
  const packed = join(folder, 'packed');
  await preparedOnce('npm pack', packed, async () => {
    await mkdir(packed);
    const answer = await npmIn('.', 'pack', '--json', '--ignore-scripts', '--pack-destination', packed);
    const [{ files }] = JSON.parse(answer) as [{ files: { path: string }[] }];
    await writeFile(join(packed, CONTENTS), JSON.stringify(files.map(({ path }) => path).sort()));
  });
  const [tarball = ''] = (await readdir(packed)).filter((file) => file !== CONTENTS);
  return {
    folder,
    tarball: join(packed, tarball),
    files: JSON.parse(await readFile(join(packed, CONTENTS), 'utf8')) as string[],
    remove: () => rm(folder, { recursive: true, force: true }),
  };
}

/** Runs npm in a folder and answers what it says on stdout. */
export function npmIn(folder: string, ...args: string[]): Promise<string> {
  return npm([...args, '--prefix', folder]);
}
