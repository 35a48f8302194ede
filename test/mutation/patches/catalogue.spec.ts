import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { promisify } from 'node:util';
import { splitPattern, readMutants } from '../../../scripts/support/mutants.ts';
import { findProject, listProjects } from '../../../scripts/support/projects.ts';

const run = promisify(execFile);

const MIN_MUTANTS = 32;
/** The IDs of known bugs in other libraries, and of mistakes in tutorials. */
const BUGS = Array.from({ length: 30 }, (_, i) => `R${String(i + 1).padStart(2, '0')}`);
const TUTORIALS = Array.from({ length: 9 }, (_, i) => `T${i + 1}`);

const MUTANTS = readMutants();

/** The titles of the rules for backends and for database clients are defined in these folders, not in a spec. */
const SUITES = ['lib/testing/conformance', 'test/support/fencing/rules'];
const RULES = SUITES.flatMap((folder) => readFolder(folder));

function readFolder(folder: string, prefix = ''): string[] {
  const files = readdirSync(folder).filter((file) => file.startsWith(prefix));
  return files.map((file) => readFileSync(`${folder}/${file}`, 'utf8'));
}

/** A large spec keeps its tests in a folder of the same name. Specs share tests through a `describe-` file beside them. */
function readSpec(spec: string): string[] {
  const folder = spec.replace(/\.[^/]+$/, '');
  const shared = readFolder(dirname(spec), 'describe-');
  return [readFileSync(spec, 'utf8'), ...shared, ...(existsSync(folder) ? readFolder(folder) : [])];
}

/** Of `test:extras`, .ci/run has only the specs that it names. */
function runsInCi(spec: string): boolean {
  if (!listProjects('test:extras').includes(findProject(spec))) return true;
  const [name = ''] = basename(spec).split('.');
  return new RegExp(`^${findProject(spec)}_specs=.*[{,]${name}[,}]`, 'm').test(readFileSync('.ci/run', 'utf8'));
}

describe('the catalogue of mutants', () => {
  it('has enough mutants, each with a unique ID', () => {
    expect(MUTANTS.length).toBeGreaterThanOrEqual(MIN_MUTANTS);
    expect(new Set(MUTANTS.map(({ id }) => id)).size).toBe(MUTANTS.length);
  });

  it.each(MUTANTS)(
    '$name has a description, applies to the current code, and names an existing test',
    async (mutant) => {
      const { description, patch, spec, pattern } = mutant;
      expect(description).toMatch(/\.$/);
      await run('git', ['apply', '--check', patch]);
      const texts = [...readSpec(spec), ...RULES];
      const isFound = (piece: string): boolean => texts.some((text) => text.includes(piece));
      expect(splitPattern(pattern).filter((piece) => !isFound(piece))).toEqual([]);
    },
  );

  it('names only specs that .ci/run runs', () => {
    expect(MUTANTS.map(({ spec }) => spec).filter((spec) => !runsInCi(spec))).toEqual([]);
  });

  it.each([...BUGS, ...TUTORIALS])('%s has a mutant', (bug) => {
    expect(MUTANTS.map(({ id }) => id)).toContain(bug);
  });
});
