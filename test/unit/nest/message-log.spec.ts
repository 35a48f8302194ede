import { jest } from '@jest/globals';
import { Logger } from '@nestjs/common';
import { memory } from '../../../lib/backends/memory/index.js';
import { Locker, LockShutdownError, LockTimeoutError } from '../../../lib/core/index.js';
import { getMessageLog } from '../../../lib/nest/messages/message.log.js';

describe('the log of messages whose handler did not run', () => {
  let log: ReturnType<typeof getMessageLog>;
  let lines: string[];

  beforeEach(() => {
    jest.useFakeTimers();
    log = getMessageLog(new Locker(memory()));
    lines = [];
    jest
      .spyOn(Logger.prototype, 'error')
      .mockImplementation((line) => void lines.push(String(line).replace(/ dropped .*/s, '')));
  });

  afterEach(() => {
    jest.useRealTimers();
    jest.restoreAllMocks();
  });

  it('writes a line after 1 s, then one every 10 s, and the rest at shutdown', () => {
    for (let ms = 0; ms < 25_000; ms += 100) {
      log.add('Orders.handle', 'dropped', new LockTimeoutError(200, {}));
      jest.advanceTimersByTime(100);
    }
    log.flush();
    expect(lines).toEqual([10, 100, 100, 40].map((count) => `Orders.handle: ${String(count)} messages`));
  });

  it('counts each handler and error code separately', () => {
    log.add('Orders.handle', 'dropped', new LockTimeoutError(200, {}));
    log.add('Orders.handle', 'dropped', new LockTimeoutError(300, {}));
    log.add('Orders.handle', 'dropped', new LockShutdownError());
    log.add('Refunds.handle', 'dropped', new LockShutdownError());
    log.flush();
    expect(lines).toEqual(['Orders.handle: 2 messages', 'Orders.handle: 1 message', 'Refunds.handle: 1 message']);
  });
});
