import { describe, expect, it } from '@jest/globals';
import { compileKey, type DecoratedMethod } from '../../../lib/keys/index.js';

class Accounts {
  transfer(from: string, to: string): string {
    return from + to;
  }
}

const transfer: DecoratedMethod = {
  target: Accounts.prototype,
  property: 'transfer',
  method: Accounts.prototype.transfer,
  lockKeyPositions: new Map(),
};

describe('compileKey', () => {
  it('inserts the values between the literals', () => {
    expect(compileKey('transfer:<from>/<to>!', transfer).resolve(['a', 'b'])).toBe('transfer:a/b!');
    expect(compileKey('<from>', transfer).resolve(['a'])).toBe('a');
    expect(compileKey('settle', transfer).resolve([])).toBe('settle');
  });

  it("escapes the template's delimiters in values", () => {
    const compiled = compileKey('<from>:<to>', transfer);
    expect(compiled.resolve(['a:b', 'c'])).toBe('a%3Ab:c');
    expect(compiled.resolve(['a', 'b:c'])).toBe('a:b%3Ac');
    expect(compileKey('<from>-<to>', transfer).resolve(['a-b', -1])).toBe('a%2Db-%2D1');
  });

  it('exposes the original template', () => {
    expect(compileKey('<from>:<to>', transfer).template).toBe('<from>:<to>');
  });

  it('names the class, method and problem for a malformed template', () => {
    expect(() => compileKey('a<from><to>', transfer)).toThrow(
      'Key template "a<from><to>" of Accounts.transfer has two placeholders with nothing between them.',
    );
    expect(() => compileKey('a<from', transfer)).toThrow(/of Accounts\.transfer has a `<`/);
  });

  it('rejects a parameter name in braces if the template has no placeholder', () => {
    expect(() => compileKey('transfer:{from}', transfer)).toThrow(
      "of Accounts.transfer has {from}, which is literal text, not a placeholder. Write <from> to insert the parameter's value.",
    );
    const withLockKey = { ...transfer, lockKeyPositions: new Map([['account', 0]]) };
    expect(() => compileKey('transfer:{account.id}', withLockKey)).toThrow(/Write <account\.id>/);
  });

  it('keeps braces that are a Redis Cluster hash tag', () => {
    expect(compileKey('{bank}:settle', transfer).resolve([])).toBe('{bank}:settle');
    expect(compileKey('{from}:<from>', transfer).resolve(['a'])).toBe('{from}:a');
  });

  it('names the placeholder of an invalid value', () => {
    expect(() => compileKey('a:<from>:<to>', transfer).resolve(['a', {}])).toThrow(/^Key part <to> must be/);
  });
});
