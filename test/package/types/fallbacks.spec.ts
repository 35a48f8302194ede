// Checks the result types for `onBusy` and `onUnavailable`, and the compiler's messages, with the built package.
import { COMPILERS, findErrors } from './compile.js';
import { CASES, DECLARATIONS } from './fallback-cases.js';

const OTHER_OPTIONS = ['', 'wait: 0,', "onBusy: 'skip',", 'onBusy: () => busy,', "onUnavailable: 'skip',"];
const UNKNOWN_OPTION = ["locks.using('k'", "locks.using(['a', 'b']"].flatMap((start) =>
  OTHER_OPTIONS.map((others) => `${start}, { ${others} transaction: true }, async () => 1);`),
);
UNKNOWN_OPTION.push("locks.using<number>('k', { transaction: true }, async () => 1);");

describe.each(COMPILERS)('%s', (compiler) => {
  let errors: Map<string, string>;

  beforeAll(async () => {
    const cases = Object.values(CASES).flatMap(({ valid, invalid }) => [...valid, ...invalid]);
    errors = await findErrors(compiler, [...DECLARATIONS, ...cases, ...UNKNOWN_OPTION]);
  }, 300_000);

  const listErrors = (lines: readonly string[]) => [...errors].filter(([line]) => lines.includes(line));

  it('compiles the declarations', () => {
    expect(listErrors(DECLARATIONS)).toEqual([]);
  });

  it.each(Object.entries(CASES))('accepts only the right types for %s', (_title, { valid, invalid }) => {
    const refused = listErrors(valid);
    const accepted = invalid.filter((line) => !errors.has(line));
    expect({ refused, accepted }).toEqual({ refused: [], accepted: [] });
  });

  it('names an unknown option of using()', () => {
    const unnamed = UNKNOWN_OPTION.filter((line) => !errors.get(line)?.includes("'transaction' does not exist"));
    expect(unnamed).toEqual([]);
  });
});
