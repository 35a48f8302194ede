import type { CallOptions, LockList } from '../../../../lib/core/index.js';
import { pause } from '../../../support/core/faulty-backend.js';
import { watch } from '../../../support/core/fixture.js';
import { Fleet, VISIBLE_MS } from './fleet.js';

describe('blocking chains', () => {
  let fleet: Fleet;

  beforeEach(() => {
    fleet = new Fleet();
  });

  /** Starts a process that holds `first`, and then waits for `second`. */
  function holdThenWait(
    instance: string,
    first: string,
    second: string,
    options: { first?: CallOptions; second?: CallOptions } = {},
  ) {
    const process = fleet.start(instance);
    watch(
      process.locks.using(first, options.first, async () => {
        await pause(fleet.clock, 10);
        await process.locks.using(second, options.second, () => undefined);
      }),
    );
    return process;
  }

  const describeChains = ({ chains }: Pick<LockList, 'chains'>): string[] =>
    chains.map(({ links, isCycle }) => {
      const steps = links.map(({ key, holder }) => `${key}@${holder?.instance ?? '?'}`);
      return isCycle ? `cycle ${steps.sort().join(' ')}` : steps.join(' -> ');
    });

  async function list(): Promise<string[]> {
    await fleet.clock.advance(VISIBLE_MS + 10);
    return describeChains(await fleet.start('operator').locks.list());
  }

  test('a chain ends at the holder that blocks all the others', async () => {
    fleet.start('root').hold('c');
    holdThenWait('two', 'b', 'c');
    holdThenWait('one', 'a', 'b');
    expect(await list()).toEqual(['a@one -> b@two -> c@root']);
    expect(describeChains(await fleet.start('operator').locks.inspect('c'))).toEqual(['a@one -> b@two -> c@root']);
    expect(describeChains(await fleet.start('operator').locks.inspect('other'))).toEqual([]);
  });

  test('a chain can end at an unknown holder', async () => {
    fleet.start('quiet', { heartbeat: false }).hold('b');
    holdThenWait('one', 'a', 'b');
    expect(await list()).toEqual(['a@one -> b@?']);
  });

  test('a deadlock is named once, before the chain that runs into it', async () => {
    holdThenWait('outside', 'x', 'a');
    holdThenWait('one', 'a', 'b');
    holdThenWait('two', 'b', 'a');
    expect(await list()).toEqual(['cycle a@one b@two', 'x@outside -> a@one']);
  });

  test('the log of a timeout names the deadlock', async () => {
    const one = holdThenWait('one', 'a', 'b', { second: { wait: '5s' } });
    holdThenWait('two', 'b', 'a');
    await fleet.clock.advance(5_100);
    expect(one.logs).toEqual([expect.stringMatching(/instance two.*Probable deadlock: "b" -> "a" -> "b"/)]);
  });

  test('a cycle through a semaphore is a deadlock only if every permit is stuck', async () => {
    const permit = { permits: 2 };
    const running = fleet.start('running').hold('pool', permit);
    holdThenWait('one', 'pool', 'b', { first: permit });
    await fleet.clock.advance(1);
    holdThenWait('three', 'pool', 'b', { first: permit });
    holdThenWait('two', 'b', 'pool', { second: permit });
    expect((await list()).filter((chain) => chain.startsWith('cycle'))).toEqual([]);
    running.finish();
    expect(await list()).toEqual(['cycle b@two pool@one']);
  });

  test('a deadlock through once() is named', async () => {
    const { locks } = fleet.start('one');
    watch(
      locks.using('a', async () => {
        await pause(fleet.clock, 10);
        await locks.once('b', () => undefined);
      }),
    );
    holdThenWait('two', 'b', 'a');
    expect(await list()).toEqual(['cycle a@one b@two']);
  });

  test('one reader that waits for a writer deadlocks it, even if other readers are running', async () => {
    fleet.start('running').hold('a', { mode: 'shared' });
    holdThenWait('reader', 'a', 'b', { first: { mode: 'shared' } });
    holdThenWait('writer', 'b', 'a');
    expect(await list()).toEqual(['cycle a@reader b@writer']);
  });

  test('the reader that waits names the grant that it shares with an older reader', async () => {
    const { locks } = fleet.start('readers');
    await locks.acquire('a', { mode: 'shared', method: 'Catalog.export' });
    await fleet.clock.advance(500);
    const waitForB = async () => {
      await pause(fleet.clock, 10);
      await locks.using('b', { wait: '5s' }, () => undefined);
    };
    watch(locks.using(['a', 'c'], { mode: 'shared', method: 'Catalog.price', label: 'price' }, waitForB));
    await fleet.clock.advance(1);
    holdThenWait('writer', 'b', 'a', { second: { wait: '1m' } });
    await fleet.clock.advance(VISIBLE_MS + 10);
    const operator = fleet.start('operator').locks;

    const { holders, chains } = await operator.inspect('a');

    const since = new Date(Math.round(fleet.clock.wall()) - VISIBLE_MS - 511);
    expect(holders).toMatchObject([{ method: 'Catalog.price', label: 'price', otherKeys: ['c'], callers: 2, since }]);
    expect(chains[0]).toMatchObject({
      isCycle: true,
      links: expect.arrayContaining([{ key: 'a', holder: holders[0] }]),
    });

    await fleet.clock.advance(5_000);
    expect((await operator.inspect('a')).holders).toMatchObject([{ method: 'Catalog.export', callers: 1 }]);
  });

  describe('with two permits', () => {
    const permit = { permits: 2 };

    test.each([
      ['hung', {}],
      ['?', { heartbeat: false }],
    ])('a chain does not run in a circle, but ends at the holder that does not wait: %s', async (name, options) => {
      holdThenWait('one', 'pool', 'b', { first: permit });
      holdThenWait('two', 'b', 'c');
      holdThenWait('three', 'c', 'pool', { second: permit });
      await fleet.clock.advance(1);
      fleet.start('hung', options).hold('pool', permit);

      expect(await list()).toEqual([`b@two -> c@three -> pool@${name}`]);
    });

    test('a chain leaves a circle through the other holder, if that one waits too', async () => {
      holdThenWait('one', 'pool', 'b', { first: permit });
      holdThenWait('two', 'b', 'pool', { second: permit });
      await fleet.clock.advance(1);
      holdThenWait('three', 'pool', 'c', { first: permit });
      fleet.start('hung').hold('c');

      expect(await list()).toEqual(['b@two -> pool@three -> c@hung']);
    });

    test('a chain follows the holder that waits, if that leads to an end', async () => {
      fleet.start('running').hold('pool', permit);
      fleet.start('hung').hold('b');
      holdThenWait('one', 'pool', 'b', { first: permit });

      expect(await list()).toEqual(['pool@one -> b@hung']);
    });

    test('a deadlock names the holder that has been revoked', async () => {
      holdThenWait('one', 'pool', 'b', { first: permit });
      await fleet.clock.advance(1);
      holdThenWait('three', 'pool', 'b', { first: permit });
      holdThenWait('two', 'b', 'pool', { second: permit });
      expect(await list()).toEqual(['cycle b@two pool@one']);
      const { locks } = fleet.start('operator');
      const { holders } = await locks.inspect('pool');

      await fleet.finish(locks.revoke('pool', { id: holders[1]!.id, reason: 'A deadlock' }));

      expect(await list()).toEqual(['cycle b@two pool@three']);
    });
  });

  test('the log of a timeout calls a cycle of other calls a probable deadlock', async () => {
    holdThenWait('one', 'a', 'b');
    holdThenWait('two', 'b', 'a');
    await fleet.clock.advance(1);
    const outside = fleet.start('outside');
    outside.hold('a', { wait: '5s' });
    await fleet.clock.advance(5_100);
    expect(outside.logs).toEqual([expect.stringMatching(/Probable deadlock: "[ab]" -> /)]);
  });
});
