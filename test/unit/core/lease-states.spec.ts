import { readFileSync } from 'node:fs';
import type { InternalLease } from '../../../lib/core/lease/internal-lease.js';
import { delayReply } from '../../support/core/faulty-backend.js';
import { Fixture, gate, LEASE } from '../../support/core/fixture.js';

type Row = Record<string, string>;

/** Reads the table in the header of internal-lease.ts. */
function readTable(): Row[] {
  const source = readFileSync(new URL('../../../lib/core/lease/internal-lease.ts', import.meta.url), 'utf8');
  const lines = source.split('\n').filter((line) => line.startsWith(' * |'));
  const [names = [], , ...rows] = lines.map((line) => line.split(/\s*\|\s*/).slice(1, -1));
  return rows.map((cells) => Object.fromEntries(cells.map((cell, i) => [names[i]!, cell] as const)));
}

describe('the table of lease states', () => {
  const table = readTable();
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  const acquire = async (): Promise<InternalLease> => (await fixture.locker.acquire('k')) as InternalLease;

  async function acquireAndSleep(): Promise<InternalLease> {
    const lease = await acquire();
    fixture.backend.always.renew = delayReply(100);
    fixture.clock.jumpWall(2 * LEASE.ms);
    return lease;
  }

  async function acquireAndLose(): Promise<InternalLease> {
    const lease = await acquire();
    fixture.clock.block(2 * LEASE.ms);
    await fixture.clock.advance(0);
    return lease;
  }

  const situations: Record<string, () => Promise<InternalLease>> = {
    'the usual case, between renewals': acquire,
    'renewals fail, and less than half remains': async () => {
      const lease = await acquire();
      fixture.backend.always.renew = () => Promise.reject(new Error('The backend is down.'));
      await fixture.clock.advance(0.6 * LEASE.ms);
      return lease;
    },
    'the machine may have slept past the deadline': acquireAndSleep,
    'release() asks the backend after such a sleep': async () => {
      const lease = await acquireAndSleep();
      void lease.release();
      return lease;
    },
    'release() waits for a reentrant call': async () => {
      let outer: InternalLease | undefined;
      void fixture.locker.using('k', (lease) => {
        void fixture.locker.using('k', { reentrant: true }, () => gate().opened);
        outer = lease as InternalLease;
      });
      await fixture.settle();
      return outer!;
    },
    released: async () => {
      const lease = await acquire();
      await lease.release();
      return lease;
    },
    'lost, and release() has not been called': acquireAndLose,
    'lost, and then released': async () => {
      const lease = await acquireAndLose();
      await lease.release();
      return lease;
    },
  };

  it('lists the situations of this spec', () => {
    expect(table.map(({ situation }) => situation)).toEqual(Object.keys(situations));
  });

  it.each(table)('is true for: $situation', async ({ situation, state, ...answers }) => {
    const lease = await situations[situation!]!();

    expect(lease.state).toBe(state);
    const actual = Object.keys(answers).map((name) => [name, Reflect.get(lease, name) === true ? 'yes' : 'no']);
    expect(Object.fromEntries(actual)).toEqual(answers);
  });
});
