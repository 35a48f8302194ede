import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readHistory } from '../history/read-history.js';
import { askUntil } from '../../../support/timing/ask-until.js';

const AWAY_MS = 300;

it('whoever watches a processor writes down when it was away, and ends with the laboratory', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-processors-'));
  const history = join(folder, 'processor-0.jsonl');
  const watcher = fork('dist/test/faults/harness/workload/processor.entry.js', [history, 'processor 0'], {
    execArgv: [],
  });
  try {
    await askUntil('it is at work', () => Promise.resolve(existsSync(history)));
    await askUntil('it is told of one', async () => {
      watcher.kill('SIGSTOP');
      await sleep(AWAY_MS);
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
