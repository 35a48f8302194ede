import { granted, lost, rejected, verdict } from './script.fixture.js';

describe('the statistics of a history', () => {
  it('count the losses that were reported in time, and measure the recovery time', () => {
    const { stats } = verdict([
      [1, 'A', granted('a', '5', 300)],
      [10, 'harness', { op: 'fault', phase: 'begin', fault: 'F21' }],
      [200, 'A', lost('a', 300)],
      [250, 'harness', { op: 'fault', phase: 'end', fault: 'F21', hits: 1 }],
      [260, 'B', rejected('b')],
      [290, 'B', granted('c', '6', 600)],
    ]);
    expect(stats).toMatchObject({ faults: 1, losses: 1, toldInTime: 1, rejections: { LOCK_BUSY: 1 }, backAfterMs: 40 });
  });
});
