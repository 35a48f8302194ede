import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readHistory } from '../history/read-history.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const STALL_MS = 300;

it('a CPU watcher records a stall, and exits when the harness disconnects', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-cpu-watchers-'));
  const history = join(folder, 'cpu-watcher-0.jsonl');
  const watcher = fork('dist/harness/test/faults/harness/workload/cpu-watcher.entry.js', [history, 'cpu-watcher 0'], {
    execArgv: [],
  });
  try {
    await pollUntil('the watcher has started', () => Promise.resolve(existsSync(history)));
    await pollUntil('the watcher has recorded a stall', async () => {
      watcher.kill('SIGSTOP');
      await sleep(STALL_MS);
      watcher.kill('SIGCONT');
      return (await readHistory(folder)).some(({ op }) => op === 'late');
    });
    const ended = once(watcher, 'exit');
    watcher.disconnect();
    expect(await ended).toEqual([0, null]);
  } finally {
    watcher.kill('SIGKILL');
    await rm(folder, { recursive: true, force: true });
  }
});
