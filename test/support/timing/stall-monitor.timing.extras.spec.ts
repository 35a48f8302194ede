import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { now, periodSince } from './period.js';
import { measureStall, type Stall } from './stall-history.js';
import { StallMonitor } from './stall-monitor.js';

describe('StallMonitor', () => {
  let monitor: StallMonitor;

  beforeEach(async () => {
    monitor = new StallMonitor();
    await monitor.read();
  });
  afterEach(() => monitor.stop());

  async function measureSince(startedAt: number): Promise<Stall> {
    const period = periodSince(startedAt);
    return measureStall(await monitor.read(), period);
  }

  it('measures a pause of the whole process, and reports it only once', async () => {
    const startedAt = now();
    await promisify(execFile)('sh', ['-c', `kill -STOP ${process.pid}; sleep 1; kill -CONT ${process.pid}`]);
    const { pauseMs, delayMs } = await measureSince(startedAt);
    expect(pauseMs).toBeGreaterThan(500);
    expect(delayMs).toBeGreaterThanOrEqual(pauseMs);
    expect((await measureSince(now())).pauseMs).toBeLessThan(pauseMs);
  });

  it('does not count a blocked event loop as a stall of the machine', async () => {
    const blockedMs = 2_000;
    const startedAt = now();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockedMs);
    expect((await measureSince(startedAt)).delayMs).toBeLessThan(0.9 * blockedMs);
  });
});
