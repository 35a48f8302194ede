import { describe, expect, it } from '@jest/globals';
import { type CompiledKey, compileKey } from '../../../lib/keys/key.compiler.js';
import { evaluateClass, type Method } from './evaluate.js';

/** Compiles `template` for `Bank.pay(parameters)`. The lists imitate a bundler's output; `npm run apps` runs esbuild. */
function compile(template: string, parameters: string, wrap = (method: Method) => method): CompiledKey {
  const target = evaluateClass(`class Bank { pay(${parameters}) {} }`).prototype as { pay: Method };
  return compileKey(template, { target, property: 'pay', method: wrap(target.pay), lockKeyPositions: new Map() });
}

describe('a parameter that a bundler has renamed', () => {
  it.each([
    ['<from>:<to>', 'from3, to', 'a:b'],
    ['<from>:<to>', 'to12, from2', 'b:a'],
    ['<from>', 'to, from$1', 'b'],
    ['<id2>', 'id3, id22', 'b'],
    ['<$id>', 'id2, $id2', 'b'],
    ['<ids.1>', '...ids2', 'b'],
    ['<from>', 'fromId2, from2', 'b'],
  ])('is found for %s in (%s)', (template, parameters, key) => {
    for (const compiled of [compile(template, parameters), compile(template, parameters, (m) => new Proxy(m, {}))]) {
      expect([compiled.resolve(['a', 'b']), compiled.warnings]).toEqual([key, []]);
    }
  });

  it.each([
    ['<id>', 'id2, id'],
    ['<id2>', 'id, id2'],
    ['<id2>', 'id3, id2'],
  ])('does not displace the parameter that %s names exactly in (%s)', (template, parameters) => {
    const compiled = compile(template, parameters);
    expect([compiled.resolve(['a', 'b']), compiled.warnings]).toEqual(['b', []]);
  });

  it.each([
    ['<id.x>', 'id2, id22', '<0.x>'],
    ['<from>', 'to, from1, from2', '<0>'],
    ['<form>', 'from3, to', '<0>'],
    ['<id>', 'user, row', '<0>'],
  ])('is not guessed for %s in (%s), and the error names bundlers and %s', (template, parameters, position) => {
    expect(() => compile(template, parameters)).toThrow(/bundler/);
    expect(() => compile(template, parameters)).toThrow(`use its position, such as ${position}.`);
  });

  it.each(['{ account }, account2', '{ account: account3 }, account2', 'account2, ...[{ a: [account] }]'])(
    'is not guessed if the name may mean a part of a destructured parameter, in (%s)',
    (parameters) => {
      expect(() => compile('<account>', parameters)).toThrow(/has <account>, but the parameters are/);
    },
  );

  it('is not suggested if several fit, because a suffix can change with every build', () => {
    expect(() => compile('<id>', 'id2, id22')).toThrow(/\(id2, id22\)\. A bundler/);
  });

  it("causes a warning if it may have taken another parameter's name, and keeps its key", () => {
    // esbuild turns (id, id2) into (id2, id22) if the bundle has a top-level `id`.
    const compiled = compile('pair:<id2>', 'id2, id22');
    expect(compiled.resolve(['a', 'b'])).toBe('pair:a');
    expect(compiled.warnings).toEqual([
      {
        id: 'key-renamed-parameter',
        message: expect.stringMatching(
          /of Bank\.pay has <id2>, which may lock the wrong argument.* `id22`.* <0> or <1>/,
        ),
      },
    ]);
  });

  it('causes no warning for a position', () => {
    expect(compile('pair:<1>', 'id2, id22').warnings).toEqual([]);
  });
});
