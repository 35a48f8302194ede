import { setTimeout } from 'node:timers/promises';
import { type HolderInfo, type LockInfo, LockService } from 'nestjs-locked';
import { LocksModule } from '../harness/locks.module.js';
import { openApp } from '../harness/admin-app.js';
import { formatTable, type Row } from '../harness/table.js';
import { withProcesses } from '../harness/with-processes.js';
import { Bank } from './bank.js';
import { Instance, PAYOUT_PATH } from './instance.js';
import { printEvent, printStep, printTable } from './narration.js';
import type { IncidentRun } from './report.js';

const KEY = 'account:a';
const REASON = 'The bank does not respond';
const POLL_INTERVAL_MS = 100;
const POLL_TIMEOUT_MS = 15_000;

export interface Scene {
  /** The operator's access to the locks. It shares only the lock backend with the instances. */
  readonly locks: LockService;
  readonly bank: Bank;
  /** The instance whose call hangs. */
  readonly holder: Instance;
  readonly others: readonly Instance[];
}

/** Starts the bank and three instances, calls `play`, and then stops them. */
export async function withScene<T>(play: (scene: Scene) => Promise<T>): Promise<T> {
  const operator = await openApp(LocksModule);
  const bank = new Bank();

  try {
    await bank.open();
    printStep('Starting three instances …');
    const holder = new Instance('web-1', bank.url);
    const others = [new Instance('web-2', bank.url), new Instance('web-3', bank.url)];
    return await withProcesses([holder, ...others], () =>
      play({ locks: operator.get(LockService), bank, holder, others }),
    );
  } finally {
    bank.close();
    await operator.close();
  }
}

export async function playIncident(scene: Scene): Promise<IncidentRun> {
  const { locks, holder, others } = scene;

  printStep(`1. ${holder.name} locks ${KEY} and calls the bank, which never responds.`);
  const { hungRequest } = await startHungRequest(scene);

  printStep('2. Requests to the other instances time out. Their logs name the holder.');
  const during = await Promise.all(others.map((instance) => instance.pay()));
  const namesHolder = ({ logLines }: Instance): boolean =>
    logLines.some((line) => line.includes('PayoutsService.pay') && line.includes(`pid ${String(holder.pid)},`));
  await poll(() => others.every(namesHolder));

  printStep('3. The operator lists the locks, from a fourth process.');
  printEvent('operator', 'locks.list()');
  const { locks: listed } = await locks.list();
  printTable(formatTable(['key', 'holder', 'instance', 'pid', 'held for', 'token'], listed.flatMap(toRows)));
  const grant = listed.find(({ key }) => key === `shop:${KEY}`)?.holders[0];
  if (!grant) throw new Error(`The list has no holder of ${KEY}.`);

  printStep("4. The operator revokes that grant. The holder's signal aborts, and the call ends.");
  printEvent('operator', `locks.revoke('${KEY}', { token: '${grant.token}', reason: '${REASON}' })`);
  const revokedAt = performance.now();
  const { outcome } = await locks.revoke(KEY, { token: grant.token, reason: REASON });
  printEvent('operator', `The outcome is '${outcome}'.`);
  const isFree = await poll(async () => (await locks.inspect(KEY)).state === 'free');
  const freedInMs = isFree ? Math.round(performance.now() - revokedAt) : undefined;
  if (isFree) await hungRequest;

  printStep('5. Requests succeed again.');
  const after = await Promise.all([holder, ...others].map((instance) => instance.pay()));
  printStep('Result');

  return {
    during,
    logsNamingHolder: others.filter(namesHolder).length,
    listedHolder: { instance: grant.instance, method: grant.method, isCorrect: grant.pid === holder.pid },
    outcome,
    freedInMs,
    after,
  };
}

/** Resolves when the call hangs, and its process has reported the lock in a heartbeat. */
export async function startHungRequest({ locks, bank, holder }: Scene): Promise<{ hungRequest: Promise<number> }> {
  const ignored = bank.ignoreNextRequest();
  const hungRequest = holder.pay();

  if ((await Promise.race([ignored, hungRequest])) !== undefined) {
    throw new Error(`The request to ${holder.name} did not reach the bank. See its log above.`);
  }

  printEvent(holder.name, `POST ${PAYOUT_PATH} hangs`);
  if (await poll(async () => (await locks.inspect(KEY)).state === 'held')) return { hungRequest };
  const { gaps } = await locks.inspect(KEY);
  throw new Error([`No heartbeat names the holder of ${KEY}.`, ...gaps.map(({ message }) => message)].join(' '));
}

function toRows({ key, holders }: LockInfo): Row[] {
  const toRow = ({ method = '', instance, pid, ageMs, token }: HolderInfo): Row => {
    return [key, method, instance, pid, `${(ageMs / 1_000).toFixed(1)} s`, token];
  };

  return holders.map(toRow);
}

/** Returns whether the condition became true in time. */
async function poll(condition: () => boolean | Promise<boolean>): Promise<boolean> {
  const deadline = performance.now() + POLL_TIMEOUT_MS;

  while (!(await condition())) {
    if (performance.now() > deadline) return false;
    await setTimeout(POLL_INTERVAL_MS);
  }

  return true;
}
