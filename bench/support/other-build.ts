import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { InvalidArgumentError } from 'commander';
import type { Build } from '../redis/uncontended/new-keys.work.js';

const CORE = 'core/index.js';
const REDIS = 'backends/redis/index.js';

/**
 * Copies another build of nestjs-locked next to the compiled benchmarks, so that both builds load the same drivers.
 *
 * @param path the folder of an unpacked package, or its `dist`
 */
export function copyOtherBuild(path: string): Build {
  const lib = [join(path, 'dist/lib'), join(path, 'lib')].find((folder) =>
    [CORE, REDIS].every((file) => existsSync(join(folder, file))),
  );
  if (!lib) throw new InvalidArgumentError(`Expected a built package or its dist folder, with lib/${REDIS}.`);
  const copy = new URL('../../other-build/', import.meta.url);
  rmSync(copy, { recursive: true, force: true });
  cpSync(lib, copy, { recursive: true });
  return { core: new URL(CORE, copy).href, redis: new URL(REDIS, copy).href };
}
