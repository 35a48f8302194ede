import { readFile } from 'node:fs/promises';
import { COLUMNS, SEPARATE_SPECS, listFaults } from './catalogue.js';
import { FAULTS } from './faults/index.js';
import { ALL_BACKENDS } from './backends/index.js';

const COMMENTS = /\/\*[^]*?\*\/|\/\/.*/g;
const STRINGS = /(['"`])(?:(?!\1).)*\1/g;

describe('the fault matrix', () => {
  it('covers each cell either in the harness or in a separate spec', () => {
    const inHarness = ALL_BACKENDS.flatMap((kind) =>
      FAULTS.filter(({ applies }) => applies(kind)).map(({ id }) => `${id} ${kind.name}`),
    );
    const inSpecs = SEPARATE_SPECS.flatMap(({ id, specs }) => Object.keys(specs).map((name) => `${id} ${name}`));
    expect(new Set(inHarness).size).toBe(inHarness.length);
    expect(inSpecs.filter((cell) => inHarness.includes(cell))).toEqual([]);
    expect(inHarness.length).toBeGreaterThanOrEqual(110);
    expect(listFaults().length).toBeGreaterThanOrEqual(44);
  });

  it('gives every fault a unique ID and name', () => {
    expect(new Set(FAULTS.map(({ id }) => id)).size).toBe(FAULTS.length);
    expect(new Set(FAULTS.map(({ name }) => name)).size).toBe(FAULTS.length);
  });

  it.each(
    SEPARATE_SPECS.flatMap(({ id, specs }) => Object.entries(specs).map(([backend, spec]) => ({ id, backend, spec }))),
  )('finds $id on $backend in a string literal of $spec', async ({ id, backend, spec }) => {
    expect(COLUMNS).toContain(backend);
    const code = (await readFile(spec, 'utf8')).replaceAll(COMMENTS, '');
    expect(code.match(STRINGS)?.filter((text) => text.includes(id))).not.toHaveLength(0);
  });
});
