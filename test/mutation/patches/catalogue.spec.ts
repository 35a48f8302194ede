import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { splitPattern, readMutants } from '../../../scripts/support/mutants.mjs';

const run = promisify(execFile);

const FEWEST = 32;
/** The bugs that others had, and the faults of the tutorials. */
const BUGS = Array.from({ length: 30 }, (_, i) => `R${String(i + 1).padStart(2, '0')}`);
const TUTORIALS = Array.from({ length: 9 }, (_, i) => `T${i + 1}`);

const MUTANTS = readMutants();

/** The rules that every store keeps have their names in the suite. */
const SUITE = 'lib/testing/conformance';
const RULES = readdirSync(SUITE).map((file) => readFileSync(`${SUITE}/${file}`, 'utf8'));

describe('the catalogue of mutants', () => {
  it('has enough of them, each under a name of its own', () => {
    expect(MUTANTS.length).toBeGreaterThanOrEqual(FEWEST);
    expect(new Set(MUTANTS.map(({ id }) => id)).size).toBe(MUTANTS.length);
  });

  it.each(MUTANTS)('$name says what is wrong, breaks the code as it is, and names who notices', async (mutant) => {
    const { words, patch, spec = '', pattern = '' } = mutant;
    expect(words).toMatch(/\.$/);
    await run('git', ['apply', '--check', patch]);
    const texts = [readFileSync(spec, 'utf8'), ...RULES];
    const isThere = (piece: string): boolean => texts.some((text) => text.includes(piece));
    expect(splitPattern(pattern).filter((piece) => !isThere(piece))).toEqual([]);
  });

  it.each(BUGS)('%s has a mutant, and a test of that name that notices it', (bug) => {
    const own = MUTANTS.filter(({ id }) => id.startsWith(bug));
    expect(own).not.toEqual([]);
    for (const { pattern } of own) expect(pattern).toContain(bug);
  });

  it.each(TUTORIALS)('%s has a mutant', (fault) => {
    expect(MUTANTS.map(({ id }) => id)).toContain(fault);
  });
});
