import { granted, lost, refused, verdict } from './script.fixture.js';

describe('the figures of a history', () => {
  it('say who was told in time, and how long it took until keys were granted again', () => {
    const { figures } = verdict([
      [1, 'A', granted('a', '5', 300)],
      [10, 'laboratory', { op: 'fault', phase: 'begin', fault: 'F21' }],
      [200, 'A', lost('a', 300)],
      [250, 'laboratory', { op: 'fault', phase: 'end', fault: 'F21', struck: 1 }],
      [260, 'B', refused('b')],
      [290, 'B', granted('c', '6', 600)],
    ]);
    expect(figures).toMatchObject({ faults: 1, losses: 1, toldInTime: 1, refusals: { LOCK_BUSY: 1 }, backAfterMs: 40 });
  });
});
