import { Locker } from 'nestjs-locked/core';
import { MemoryBackend } from '../../../../lib/backends/memory/memory.backend.js';
import { FakeClock } from '../../../../lib/testing/fakes/fake-clock.js';
import { defineService } from './method.rules.js';
import { decline, DECLINED, ignoreErrors, type Rules, type TestClient, UNCHANGED } from './rule.js';

const REFUSED = /^nestjs-locked refuses .* outside its fenced transaction/;

const writeInjected = (client: TestClient): Promise<unknown> => (client.writeInjected ?? client.write)(1, 0);

/** A service that writes through its injected client, which the application has only registered. */
export const INJECTED_RULES = {
  'rolls back or refuses a write through the injected client if the call fails': async (context) => {
    const { client, database, start } = context;
    const service = await start(defineService());
    const error = await service.outer(() => writeInjected(client).then(decline)).catch((cause: unknown) => cause);
    expect(await database.balances()).toEqual(UNCHANGED);
    if (error !== DECLINED) expect(error).toMatchObject({ message: expect.stringMatching(REFUSED) });
  },

  'rolls back or refuses a write through the injected client if its holder is stale': async ({ client, database }) => {
    const clock = new FakeClock();
    const lease = await new Locker(new MemoryBackend(clock), { clock, lease: '30s' }).acquire('account:1');
    const call = client.transact(lease, async () => {
      clock.block(30_000);
      await ignoreErrors(() => writeInjected(client));
    });
    await expect(call).rejects.toMatchObject({ code: expect.stringMatching(/^LOCK_(LOST|USAGE)$/) });
    expect(await database.balances()).toEqual(UNCHANGED);
  },
} satisfies Rules;
