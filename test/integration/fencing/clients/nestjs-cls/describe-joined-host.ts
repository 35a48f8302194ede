import type { AnyTransactionClient } from 'nestjs-locked/fencing';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { boot } from '../../../../support/nest/application.js';
import { memory } from 'nestjs-locked';
import type { useBank } from '../../../../support/fencing/bank.fixture.js';
import { createHost } from '../../../../support/fencing/open-client.mjs';
import { defineService } from '../../../../support/fencing/rules/method.rules.js';
import { inTimer } from '../../../../support/fencing/rules/timer.rules.js';
import { DECLINED, UNCHANGED } from '../describe-joining.js';

interface Subject<Client> {
  readonly client: Client;
  readonly transactions: AnyTransactionClient;
  /** The adapter of nestjs-cls for the provider `db`. */
  readonly adapter: object;
}

/** Checks a TransactionHost that is not registered. `add` adds 1 to the first account. */
export function describeJoinedHost<Client extends object>(
  bank: ReturnType<typeof useBank>,
  open: (isJoined: boolean) => Promise<Subject<Client>>,
  add: (tx: Client) => PromiseLike<unknown>,
): void {
  const warnings = captureWarnings();

  async function start({ client, adapter }: Subject<Client>, { transactions }: Subject<Client>) {
    const host = (await createHost(client, adapter)) as {
      readonly tx: Client;
      withTransaction(work: () => Promise<unknown>): Promise<unknown>;
    };
    const Service = defineService();
    const providers = [Service, { provide: 'host', useValue: host }];
    const app = await boot({ providers }, { backend: memory(), transactions });
    return { host, app, service: app.get(Service) };
  }

  it('does not warn about `txHost.tx` if its client joins and is registered', async () => {
    const joined = await open(true);
    const { host, app, service } = await start(joined, joined);
    const write = async () => {
      await add(host.tx);
      await host.withTransaction(async () => await add(host.tx));
    };
    await expect(service.outer(() => write().then(() => Promise.reject(DECLINED)))).rejects.toBe(DECLINED);
    expect(await bank.balances()).toEqual(UNCHANGED);
    await service.outer(write);
    await app.close();
    expect([await bank.balances(), warnings]).toEqual([[102, 100, 100], []]);
  });

  it('stores the write of a timer that a nested transaction has started before the rollback', async () => {
    const joined = await open(true);
    const { host, app, service } = await start(joined, joined);
    let written: Promise<unknown> | undefined;
    const startTimer = async () => {
      written = inTimer(async () => await add(host.tx));
      throw DECLINED;
    };
    await expect(service.outer(() => host.withTransaction(startTimer))).rejects.toBe(DECLINED);
    await written;
    await app.close();
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });

  it.each(['does not join', 'is not the registered one'])('warns if the client of the host %s', async (problem) => {
    const own = await open(problem !== 'does not join');
    const { app } = await start(own, problem === 'does not join' ? own : await open(true));
    await app.close();
    expect(warnings).toEqual([expect.stringContaining('queries on `txHost.tx`')]);
  });
}
