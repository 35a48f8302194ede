import { toShortName } from '../../../../lib/backends/sql/mysql/owner-column.js';
import { MIN_HANDOFFS } from './handoffs.js';
import {
  backendRequest,
  violatedRules,
  granted,
  late,
  lost,
  releasing,
  type Script,
  verdict,
} from './script.fixture.js';

describe('the half-lease rule', () => {
  const reply: Script[number] = [0, 'A', backendRequest('grant', 'ok', { leaseMs: 300 })];

  it.each<[string, Script]>([
    ['on a provisional grant', [reply, [1, 'A', granted('a', '5', 149, 'o')]]],
    ['long after the reply', [reply, [200, 'A', granted('a', '5', 300, 'o')]]],
    [
      'on a late reply, however long the process was paused',
      [reply, [500, 'A', late(900)], [500, 'A', granted('a', '5', 149, 'o')]],
    ],
  ])('rejects work that starts %s', (_, script) => {
    expect(violatedRules(script)).toEqual(['half-lease']);
  });

  it.each<[string, Script]>([
    ['with half of the lease', [reply, [1, 'A', granted('a', '5', 151, 'o')]]],
    ['after a pause that followed the reply', [reply, [200, 'A', late(190)], [200, 'A', granted('a', '5', 300, 'o')]]],
    [
      'after a local handover',
      [
        reply,
        [1, 'A', granted('a', '5', 300, 'o')],
        [200, 'A', releasing('a', 300)],
        [201, 'A', granted('b', '6', 300, 'o')],
      ],
    ],
  ])('accepts work that starts %s', (_, script) => {
    expect(violatedRules(script)).toEqual([]);
  });
});

describe('a queue run', () => {
  /** Creates just enough grants for the minimum number of handoffs. The first grant is not a handoff. */
  const grants = (processes: readonly string[], toEntry: (owner: string) => string): Script =>
    Array.from({ length: MIN_HANDOFFS + 1 }, (_, i): Script => {
      const owner = `owner-${i}`;
      return [
        [2 * i, 'harness', { op: 'queued', entry: toEntry(owner) }],
        [2 * i + 1, processes[i % processes.length]!, backendRequest('grant', 'ok', { owner })],
      ];
    }).flat();

  it.each([
    ['the owner', String],
    ['a hash of the owner', toShortName],
  ])('counts handoffs if the queue stores %s', (_, toEntry) => {
    const { violations, stats } = verdict(grants(['A', 'B'], toEntry), { usesQueue: true });
    expect([violations, stats.handoffs]).toEqual([[], MIN_HANDOFFS]);
  });

  it.each<[string, Script]>([
    ['no holder was seen in the queue', grants(['A', 'B'], () => 'another owner')],
    ['the key stayed in one process', grants(['A'], String)],
    ['there were too few handoffs', grants(['A', 'B'], String).slice(2)],
  ])('fails if %s', (_, script) => {
    expect(violatedRules(script, { usesQueue: true })).toEqual(['coverage']);
  });

  it('fails if a lease is lost under a fault that is shorter than the lease', () => {
    const script: Script = [
      [1, 'A', granted('a', '5', 300)],
      [200, 'A', lost('a', 300)],
    ];
    expect(violatedRules(script, { keepsLeases: true })).toEqual(['loss']);
  });
});
