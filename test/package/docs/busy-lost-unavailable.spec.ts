// Runs the HTTP examples of the guide to busy, lost and unavailable locks.
import type { Type } from '@nestjs/common';
import { LockService } from 'nestjs-locked';
import { readCodeBlocks } from '../../support/manual.js';
import { serve } from '../../support/nest/application.js';
import { importCode, replacePassage } from './import-example.js';

const PAGE = 'docs/guides/busy-lost-unavailable.md';
const [controller = ''] = await readCodeBlocks(PAGE, 'Busy, lost and unavailable');
const [reminder = ''] = await readCodeBlocks(PAGE, 'Refuse a double click');

async function start(code: string) {
  const { ReportsController } = await importCode<{ ReportsController: Type }>(code);
  const app = await serve({ controllers: [ReportsController] });
  const url = `${await app.getUrl()}/reports`;
  return {
    locks: app.get(LockService),
    post: (path = '') => fetch(url + path, { method: 'POST' }),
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

describe('a double click', () => {
  // No stall of the machine outlasts this hold.
  const withMinHold = replacePassage(reminder, "'2s'", "'1h'");
  const withoutMinHold = replacePassage(reminder, ", minHold: '2s'", '');
  const failing = replacePassage(withMinHold, 'await sendReminder(userId)', 'throw new BadRequestException()');
  const validating = replacePassage(withMinHold, ': number', ": number, @Query('days', ParseIntPipe) days: number");

  it.each([
    ['is refused with minHold', withMinHold, [201, 409]],
    ['runs a quick method twice with only wait: 0', withoutMinHold, [201, 201]],
    ['is refused after a 400 from the method', failing, [400, 409]],
    ['is accepted after a 400 from a pipe', validating, [400, 201]],
  ])('%s', async (_, method, statuses) => {
    await using app = await start(`
      import { BadRequestException, Controller, Param, ParseIntPipe, Post, Query } from '@nestjs/common';
      import { Locked } from 'nestjs-locked';
      const sendReminder = async () => {};
      @Controller('reports')
      export class ReportsController { ${method} }`);
    const first = await app.post('/7/reminders?days=many');
    const second = await app.post('/7/reminders?days=3');
    expect([first.status, second.status]).toEqual(statuses);
  });
});
