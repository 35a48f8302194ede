// Runs the first example of the guide to busy, lost and unavailable locks.
import type { Type } from '@nestjs/common';
import { LockService } from 'nestjs-locked';
import { readCodeBlocks } from '../../support/manual.js';
import { serve } from '../../support/nest/application.js';
import { importCode, replacePassage } from './import-example.js';

const [controller = ''] = await readCodeBlocks('docs/guides/busy-lost-unavailable.md', 'Busy, lost and unavailable');

async function start(code: string) {
  const { ReportsController } = await importCode<{ ReportsController: Type }>(code);
  const app = await serve({ controllers: [ReportsController] });
  const url = `${await app.getUrl()}/reports`;
  return {
    locks: app.get(LockService),
    post: () => fetch(url, { method: 'POST' }),
    [Symbol.asyncDispose]: () => app.close(),
  };
}

it('answers 409 with Retry-After while the lock is busy, and runs the method afterwards', async () => {
  await using app = await start(controller);
  const lease = await app.locks.acquire('report');
  const busy = await app.post();
  await lease.release();
  expect(busy.headers.has('Retry-After')).toBe(true);
  expect([busy.status, await busy.json()]).toMatchObject([409, { code: 'LOCK_BUSY' }]);
  expect(await (await app.post()).text()).toBe('done');
});

it('interrupts the work after maxHold, and answers 500', async () => {
  await using app = await start(replacePassage(controller, "'30s'", "'50ms'"));
  const lost = await app.post();
  // The timer throws its own AbortError, so the response has no code.
  expect([lost.status, await lost.json()]).toEqual([500, { statusCode: 500, message: 'Internal server error' }]);
});
