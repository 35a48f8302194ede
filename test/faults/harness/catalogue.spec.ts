import { readFile } from 'node:fs/promises';
import { COLUMNS, ELSEWHERE, rows } from './catalogue.js';
import { FAULTS } from './faults/index.js';
import { STORES } from './stores/index.js';

const COMMENTS = /\/\*[^]*?\*\/|\/\/.*/g;
const STRINGS = /(['"`])[^'"`\n]*\1/g;

describe('the matrix of faults', () => {
  it('has its cells: in the laboratory, or in specs of their own', () => {
    const inLaboratory = STORES.flatMap((kind) =>
      FAULTS.filter(({ applies }) => applies(kind)).map(({ id }) => `${id} ${kind.name}`),
    );
    const inSpecs = ELSEWHERE.flatMap(({ id, specs }) => Object.keys(specs).map((name) => `${id} ${name}`));
    expect(new Set(inLaboratory).size).toBe(inLaboratory.length);
    expect(inSpecs.filter((cell) => inLaboratory.includes(cell))).toEqual([]);
    expect(inLaboratory.length).toBeGreaterThanOrEqual(110);
    expect(rows().length).toBeGreaterThanOrEqual(44);
  });

  it('gives every fault one name and one row', () => {
    expect(new Set(FAULTS.map(({ id }) => id)).size).toBe(FAULTS.length);
    expect(new Set(FAULTS.map(({ name }) => name)).size).toBe(FAULTS.length);
  });

  it.each(ELSEWHERE.flatMap(({ id, specs }) => Object.entries(specs).map(([store, spec]) => ({ id, store, spec }))))(
    '$id on $store stands in the names of $spec',
    async ({ id, store, spec }) => {
      expect(COLUMNS).toContain(store);
      const code = (await readFile(spec, 'utf8')).replaceAll(COMMENTS, '');
      expect(code.match(STRINGS)?.filter((text) => text.includes(id))).not.toHaveLength(0);
    },
  );
});
