// The limit of waiting local events, in a process with a small heap. Each event has a payload of 1 KB.
import { runNode } from '../../support/processes/run-node.js';

const LIMIT = 10_000;

async function publish(kind: string, events: number, keys: number): Promise<unknown> {
  const script = 'test/integration/nest/event-limit.child.mjs';
  const { code, output } = await runNode([
    '--max-old-space-size=256',
    '--expose-gc',
    script,
    kind,
    `${events}`,
    `${keys}`,
  ]);
  if (code !== 0) throw new Error(`The child process exited with code ${code}. Output:\n${output}`);
  return JSON.parse(output);
}

describe('a process with a heap of 256 MB', () => {
  it('handles as many events as the limit allows, each with its own key', async () => {
    expect(await publish('cqrs', LIMIT, LIMIT)).toMatchObject({ handled: LIMIT, refused: 0 });
  }, 60_000);

  it('keeps the order on one key, and drops and logs the events beyond the limit', async () => {
    expect(await publish('emitter', 3 * LIMIT, 1)).toMatchObject({
      handled: LIMIT,
      isInOrder: true,
      refused: 2 * LIMIT,
      summaries: [expect.stringMatching(/^Handler.handle: 20000 messages dropped.*10000.*LOCK_QUOTA/)],
    });
  }, 60_000);
});
