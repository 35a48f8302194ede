import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { BackendName } from './backends.js';
import type { Results } from './scenario.js';
import { shiftTimes } from './shift-times.js';

export const FIXTURES_FOLDER = 'test/integration/stored-data/fixtures';

/** All that one release has left on one backend. In the file, each member is a section that starts with `[name]`. */
export interface Fixture {
  readonly results: Results;
  /** The entries of the cache that was passed to `refresh()`. */
  readonly cache: Record<string, unknown>;
  /** The dump of the backend. */
  readonly locks: readonly string[];
  /** The dump of the fenced database, if that is not the backend. */
  readonly fences: readonly string[];
}

export async function writeFixture(format: number, backend: BackendName, fixture: Fixture): Promise<void> {
  const sections = {
    results: [JSON.stringify(fixture.results)],
    cache: [JSON.stringify(fixture.cache)],
    locks: fixture.locks,
    fences: fixture.fences,
  };
  const texts = Object.entries(sections).map(([name, lines]) => [`[${name}]`, ...lines].join('\n'));

  const path = getPath(format, backend);
  await mkdir(dirname(path), { recursive: true });
  // Recorded data is evidence, so it is never overwritten.
  await writeFile(path, `${texts.join('\n\n')}\n`, { flag: 'wx' });
}

/** Returns the fixture as if its recording had started at this time. */
export async function readFixture(format: number, backend: BackendName, startedAt: number): Promise<Fixture> {
  const text = await readFile(getPath(format, backend), 'utf8');
  return parse(shiftTimes(text, parse(text).results.startedAt, startedAt));
}

function parse(text: string): Fixture {
  const sections = text.trimEnd().split(/\r?\n\r?\n/);
  const [results = [], cache = [], locks = [], fences = []] = sections.map((each) => each.split(/\r?\n/).slice(1));
  return {
    results: JSON.parse(results.join('')) as Results,
    cache: JSON.parse(cache.join('')) as Fixture['cache'],
    locks,
    fences,
  };
}

function getPath(format: number, backend: BackendName): string {
  return `${FIXTURES_FOLDER}/format-${format}/${backend}.txt`;
}
