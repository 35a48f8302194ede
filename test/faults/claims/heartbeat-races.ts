import { randomUUID } from 'node:crypto';
import { type Claim, type LockBackend, Locker } from '../../../lib/core/index.js';
import { rounds, timeoutForRounds } from '../../support/rounds.js';
import { interceptMarks } from './intercept-marks.js';

type Heartbeat = (locker: Locker, claim: Claim) => Promise<unknown>;

const TAB = { owner: 'ann', ttl: '10m' } as const;

const renewIfToken: Heartbeat = (locker, { key, token }) => locker.claim(key, { ...TAB, ifToken: token });

/* Two heartbeats without `ifToken`. Each loses one of the races, which shows that the tests produce them. */

const readThenClaim: Heartbeat = async (locker, { key, token }) => {
  if ((await locker.getClaim(key))?.token === token) await locker.claim(key, TAB);
};

const claimThenUndo: Heartbeat = async (locker, { key, token }) => {
  const result = await locker.claim(key, TAB);
  if (result.claimed && result.claim.token !== token) await locker.releaseClaim(key, TAB.owner);
};

/** The races between the heartbeat of a browser tab and its other requests. `open` returns a new client of one backend. */
export function describeHeartbeatRaces(open: () => Promise<LockBackend>): void {
  let sender: Locker;
  let other: Locker;
  /** Delays the reply to the next read of `sender`. */
  let afterNextRead: (() => Promise<unknown>) | undefined;

  beforeAll(async () => {
    const delayed = interceptMarks(await open(), (marks) => ({
      async read(key) {
        const delay = afterNextRead;
        afterNextRead = undefined;
        const mark = await marks.read(key);
        await delay?.();
        return mark;
      },
    }));
    const options = { heartbeat: false };
    [sender, other] = [new Locker(delayed, options), new Locker(await open(), options)];
  }, 120_000);
  afterAll(() => Promise.all([sender.close(), other.close()]));

  async function openTab(key: string = randomUUID()): Promise<Claim> {
    const result = await other.claim(key, TAB);
    if (!result.claimed) throw new Error(`${result.owner} has the claim.`);
    return result.claim;
  }

  it.each([
    ['with `ifToken` leaves a claim released', renewIfToken, undefined],
    ['that reads and then claims brings a claim back', readThenClaim, TAB.owner],
  ])('%s if the release follows its first read', async (_, heartbeat, owner) => {
    const claim = await openTab();
    afterNextRead = () => other.releaseClaim(claim.key, TAB.owner);
    await heartbeat(sender, claim);
    expect((await other.getClaim(claim.key))?.owner).toBe(owner);
  });

  it.each([
    ['with `ifToken` spares', renewIfToken, true],
    ['that claims and then undoes it ends', claimThenUndo, false],
  ])('%s the claim of a tab that has closed and opened again', async (_, heartbeat, isSpared) => {
    const former = await openTab();
    await other.releaseClaim(former.key, TAB.owner);
    const current = await openTab(former.key);
    await heartbeat(sender, former);
    expect(await other.getClaim(former.key)).toEqual(isSpared ? current : undefined);
  });

  it(
    'with `ifToken` never outlasts a simultaneous release',
    async () => {
      for (let i = 0; i < rounds('claimHeartbeats'); i++) {
        const claim = await openTab();
        const [, wasHeld] = await Promise.all([renewIfToken(sender, claim), other.releaseClaim(claim.key, TAB.owner)]);
        expect([wasHeld, await other.getClaim(claim.key)]).toEqual([true, undefined]);
      }
    },
    timeoutForRounds(60_000),
  );
}
