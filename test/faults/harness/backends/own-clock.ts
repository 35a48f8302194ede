import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { FakeWallClock } from '../../../support/servers/fake-wall-clock.js';
import { type BackendDefinition, defineBackend, type BackendKind, type Disruption } from './backend-kind.js';

const HOUR_MS = 3_600_000;
/** Far longer than a server needs to see a change of its clock. */
const JUMP_TIMEOUT_MS = 10_000;
const POLL_MS = 2;

/**
 * Creates a variant of a backend whose server has its own wall clock, which faults can move.
 *
 * @param wallMs reads the server's wall clock
 */
export function withOwnClock<S extends { stop(): Promise<void> }>(
  definition: BackendDefinition<S>,
  readClock: (fixture: S) => Promise<number>,
): BackendKind {
  const { name, leaseMs, hasProxy } = definition;
  const jump =
    (hours: number) =>
    async (fixture: ClockFixture<S>): Promise<Disruption> => {
      fixture.hours += hours;
      fixture.clock.set(fixture.hours);
      const started = performance.now();
      let lastUnchangedAt = started;
      while (lastUnchangedAt - started < JUMP_TIMEOUT_MS) {
        const polledAt = performance.now();
        const offsetHours = Math.round(((await readClock(fixture.inner)) - Date.now()) / HOUR_MS);
        if (offsetHours === fixture.hours)
          return { hits: 1, undo: () => Promise.resolve(), ms: performance.now() - lastUnchangedAt };
        lastUnchangedAt = polledAt;
        await sleep(POLL_MS);
      }
      throw new Error(
        `The clock of ${name} did not reach an offset of ${fixture.hours} hours within ${JUMP_TIMEOUT_MS} ms.`,
      );
    };
  return defineBackend<ClockFixture<S>>({
    ...{ name, leaseMs, hasProxy, isVariant: true },
    start: () => startWithOwnClock(definition),
    url: ({ inner }, sessionMs) => definition.url(inner, sessionMs),
    residue: ({ inner }) => definition.residue(inner),
    disruptions: { F46: jump(1), F47: jump(-1) },
  });
}

interface ClockFixture<S> {
  readonly inner: S;
  readonly clock: FakeWallClock;
  hours: number;
  stop(): Promise<void>;
}

async function startWithOwnClock<S extends { stop(): Promise<void> }>(
  definition: BackendDefinition<S>,
): Promise<ClockFixture<S>> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-clock-'));
  // The server may run as another user, which must be able to read the clock file.
  await chmod(folder, 0o755);
  const clock = await FakeWallClock.create(join(folder, 'clock'), definition.hasThreads ? 'each second' : 'at once');
  const inner = await definition.start(clock.environment);
  return {
    ...{ inner, clock, hours: 0 },
    stop: async () => {
      await inner.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
