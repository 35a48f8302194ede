import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { StallMonitor } from './stall-monitor.js';

describe('StallMonitor', () => {
  let monitor: StallMonitor;

  beforeEach(async () => {
    monitor = new StallMonitor();
    await monitor.take();
  });
  afterEach(() => monitor.stop());

  it('measures a pause of the whole process, and reports it only once', async () => {
    await promisify(execFile)('sh', ['-c', `kill -STOP ${process.pid}; sleep 1; kill -CONT ${process.pid}`]);
    const { pauseMs, delayMs } = await monitor.take();
    expect(pauseMs).toBeGreaterThan(500);
    expect(delayMs).toBeGreaterThanOrEqual(pauseMs);
    expect((await monitor.take()).pauseMs).toBeLessThan(pauseMs);
  });

  it('does not count a blocked event loop as a stall of the machine', async () => {
    const blockedMs = 2_000;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockedMs);
    expect((await monitor.take()).delayMs).toBeLessThan(0.9 * blockedMs);
  });
});
