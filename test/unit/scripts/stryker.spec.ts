import { scores } from '../../../scripts/support/stryker.mjs';

const file = (...statuses: string[]) => ({ mutants: statuses.map((status) => ({ status })) });

describe('the score of Stryker', () => {
  it('counts per folder what was noticed among what could run', () => {
    const files = {
      'lib/core/queue/key-queue.ts': file('Killed', 'Timeout', 'Survived'),
      'lib/core/backend/backend-client.ts': file('NoCoverage', 'RuntimeError', 'CompileError', 'Ignored'),
      'lib/keys/index.ts': file('Killed'),
    };
    expect(scores({ files })).toEqual([
      { folder: 'lib/core', all: 4, noticed: 2, score: 50 },
      { folder: 'lib/keys', all: 1, noticed: 1, score: 100 },
    ]);
  });

  it('leaves out a folder in which nothing could be changed', () => {
    expect(scores({ files: { 'lib/core/contract/backend.ts': file('Ignored') } })).toEqual([]);
  });
});
