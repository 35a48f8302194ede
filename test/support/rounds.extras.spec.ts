import { parseSeed, selectMatrixCells } from './rounds.js';

const FAULTS = ['cut', 'stop', 'clock', 'full'];
const BACKENDS = ['redis', 'postgres', 'sqlite'];
const applies = (fault: string, backend: string): boolean => fault !== 'clock' || backend === 'postgres';

const cells = (isFullRun: boolean): string[] => {
  const isSelected = selectMatrixCells(FAULTS, BACKENDS, applies, isFullRun);
  return BACKENDS.flatMap((backend) =>
    FAULTS.filter((fault) => isSelected(fault, backend)).map((fault) => `${backend} ${fault}`),
  );
};

describe('LOCKED_SEED', () => {
  it('is optional', () => {
    expect([undefined, '', '42'].map(parseSeed)).toEqual([undefined, undefined, 42]);
  });

  it.each(['0', '-1', '1.5', 'seven', '2147483648'])('rejects %s', (text) => {
    expect(() => parseSeed(text)).toThrow('LOCKED_SEED must be an integer');
  });
});

describe('selection of cells from the fault matrix', () => {
  it('runs each fault once in the quick run, spread over the backends to which it applies', () => {
    expect(cells(false)).toEqual(['redis cut', 'postgres stop', 'postgres clock', 'sqlite full']);
  });

  it('runs all applicable cells in the full run', () => {
    expect(cells(true)).toHaveLength(10);
  });
});
