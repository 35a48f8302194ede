import { setTimeout as sleep } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { backendFromUrl } from '../../../support/clients/backend-from-url.js';
import { type Fault, type FaultContext, onAllBackends } from './fault.js';

const HOLDER_TIMEOUT_MS = 20_000;

interface Target {
  readonly key: string;
  readonly token: string;
  /** The slot of the holder's worker. */
  readonly slot: number;
}

/** Calls hang until an operator revokes them. Each injection revokes a live, a paused and a dead holder. */
export const revokeFault: Fault = {
  id: 'F14',
  name: 'revoke',
  description: 'live, paused and dead holders are revoked, some repeatedly',
  applies: onAllBackends,
  scenarios: ['hangs'],
  leaseMs: () => 1_000,
  blocksLoops: true,
  isEvidence: (event) => event.op === 'revoked',
  async inject(context) {
    const { pool, backend, leaseMs, waitLeases } = context;
    const operator = new Locker(await backendFromUrl(backend.url(30_000)));
    const revoked: Target[] = [];
    /** Also repeats the earlier revokes, whose keys have newer holders by now. */
    const revoke = async (target: Target): Promise<void> => {
      pool.recorder.add({ op: 'revoke', key: target.key, token: target.token });
      revoked.push(target);
      await Promise.all(revoked.map(({ key, token }) => operator.revoke(key, { token, reason: 'fault harness' })));
    };
    try {
      await revoke(await findHolder(context, operator, revoked));

      const paused = await findHolder(context, operator, revoked);
      pool.at(paused.slot).pause();
      // The holder resumes with the command waiting, and with or without its lease.
      await Promise.all([revoke(paused), waitLeases(0.2, 1.5).then(() => pool.at(paused.slot).resume())]);

      const dead = await findHolder(context, operator, revoked);
      await pool.at(dead.slot).kill();
      await Promise.all([revoke(dead), pool.startWorker(dead.slot), sleep(leaseMs)]);
    } finally {
      await operator.close();
    }
    return 0;
  },
};

/** Waits until `list()` names a holder in a running worker that has not been revoked. */
async function findHolder({ pool }: FaultContext, operator: Locker, revoked: readonly Target[]): Promise<Target> {
  for (const deadline = performance.now() + HOLDER_TIMEOUT_MS; performance.now() < deadline;) {
    await sleep(50);
    for (const { key, holders } of (await operator.list({ prefix: revokeFault.id })).locks) {
      const [holder] = holders;
      const slot = pool.workers.findIndex(({ pid }) => pid === holder?.pid);
      if (holder && slot >= 0 && !revoked.some((target) => target.key === key && target.token === holder.token))
        return { key, token: holder.token, slot };
    }
  }
  throw new Error(`list() named no hung holder within ${HOLDER_TIMEOUT_MS} ms.`);
}
