import type { LostReason } from 'nestjs-locked';
import type pg from 'pg';
import { type Application, type Grant, LEASE_MS, MAX_HOLD_MS } from './application.js';
import type { JumpingClock } from './jumping-clock.js';

/** How a call may fail when it has lost its lease. Any other error could hide a write that it would have made. */
export const LOSS_CODES: unknown[] = ['LOCK_LOST', 'LOCK_STALE_TOKEN', 'LOCK_SHUTDOWN', 'ABORT_ERR'];

interface Scene {
  readonly holder: Application;
  /** All that the holder has at this moment. */
  readonly grants: readonly Grant[];
  readonly clock: JumpingClock;
  readonly database: pg.Pool;
  /** Callbacks that run just after the holder has resumed. */
  readonly afterResume: (() => void)[];
}

interface Loss {
  /** The reason that the holder's process must report. */
  readonly reason: LostReason | undefined;
  /** Whether the holder resumes before its process knows of the loss. */
  readonly isNoticedLate?: boolean;
  inflict(scene: Scene): Promise<void>;
}

/** The server's clock cannot jump, so this moves the expiry of the locks into the past instead. */
async function expireOnServer({ database, grants }: Scene): Promise<void> {
  const keys = grants.map(({ key }) => key);
  await database.query('UPDATE nestjs_locked SET expires_at = 1 WHERE name = ANY($1) AND expires_at > 0', [keys]);
}

/** The ways to lose a lease. A shutdown comes last, because it ends the holder's application. */
export const LOSSES = {
  'a stall': {
    reason: 'expired',
    async inflict(scene) {
      await expireOnServer(scene);
      scene.clock.jump(LEASE_MS);
    },
  },
  'a stall after which the holder runs before the timers': {
    reason: 'expired',
    isNoticedLate: true,
    async inflict(scene) {
      await expireOnServer(scene);
      scene.afterResume.push(scene.clock.jumpBeforeTimers(LEASE_MS));
    },
  },
  maxHold: {
    reason: 'maxHold',
    inflict({ clock }) {
      clock.jump(MAX_HOLD_MS);
      return Promise.resolve();
    },
  },
  'a revoke': {
    reason: 'forced',
    async inflict(scene) {
      await Promise.all(scene.grants.map(({ key, id }) => scene.holder.locks.revoke(key, { id, reason: 'It hangs' })));
      // A revoked holder keeps its key until the lease has run out.
      await expireOnServer(scene);
      scene.clock.jump(LEASE_MS);
    },
  },
  'an unnoticed loss': { reason: undefined, isNoticedLate: true, inflict: expireOnServer },
  'a shutdown': {
    reason: 'shutdown',
    async inflict(scene) {
      await scene.holder.beginShutdown();
      // A holder that has not stopped keeps its key until the lease has run out.
      await expireOnServer(scene);
    },
  },
} satisfies Record<string, Loss>;

export type LossName = keyof typeof LOSSES;

export const getLoss = (name: LossName): Loss => LOSSES[name];
