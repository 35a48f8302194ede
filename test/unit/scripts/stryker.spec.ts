import { computeScores } from '../../../scripts/support/stryker.mjs';

const file = (...statuses: string[]) => ({ mutants: statuses.map((status) => ({ status })) });

describe('the Stryker mutation score', () => {
  it('is the percentage of valid mutants that were detected, per folder', () => {
    const files = {
      'lib/core/queue/key-queue.ts': file('Killed', 'Timeout', 'Survived'),
      'lib/core/backend/backend-client.ts': file('NoCoverage', 'RuntimeError', 'CompileError', 'Ignored'),
      'lib/keys/index.ts': file('Killed'),
    };
    expect(computeScores({ files })).toEqual([
      { folder: 'lib/core', all: 4, detected: 2, score: 50 },
      { folder: 'lib/keys', all: 1, detected: 1, score: 100 },
    ]);
  });

  it('omits a folder without valid mutants', () => {
    expect(computeScores({ files: { 'lib/core/contract/backend.ts': file('Ignored') } })).toEqual([]);
  });
});
