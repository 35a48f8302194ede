import { fenceTableDdl } from 'nestjs-locked/fencing';
import { fenceEntity, lockEntity, lockTableDdl } from 'nestjs-locked/typeorm';

const ALIASES = [
  ['sqlite', 'better-sqlite3'],
  ['postgres', 'postgresql'],
] as const;

describe('SQL engine names', () => {
  it.each(ALIASES)('treats %s and %s as the same engine in every helper', (name, alias) => {
    for (const helper of [fenceTableDdl, lockTableDdl, lockEntity, fenceEntity])
      expect(helper(alias)).toEqual(helper(name));
  });

  it('rejects an unknown engine and lists the supported ones', () => {
    for (const helper of [fenceTableDdl, lockTableDdl, lockEntity, fenceEntity]) {
      for (const name of ['oracle', 'toString', undefined]) {
        expect(() => helper(name as 'sqlite')).toThrow(/`engine` must be one of postgres, .*better-sqlite3/);
      }
    }
  });
});
