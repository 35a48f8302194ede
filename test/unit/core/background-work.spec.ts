import { jest } from '@jest/globals';
import { BackgroundWork } from '../../../lib/core/backend/background-work.js';
import { Fixture } from '../../support/core/fixture.js';

afterEach(() => jest.restoreAllMocks());

it('ends all delays at shutdown, without a listener for each, which would take quadratic time', async () => {
  const work = new BackgroundWork(new Fixture().clock);
  const addListener = jest.spyOn(AbortSignal.prototype, 'addEventListener');

  const delays = Array.from({ length: 1_000 }, () => work.delay(60_000));
  expect(addListener).toHaveBeenCalledTimes(0);

  await work.close(1_000);
  await Promise.all([...delays, work.delay(60_000)]);
});
