import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { OwnClock } from '../../../support/servers/own-clock.js';
import { type Definition, defineStore, type StoreKind, type Trouble } from './store-kind.js';

const HOUR_MS = 3_600_000;
/** Far longer than a clock takes to show what was set. */
const SHOWN_WITHIN_MS = 10_000;
const LOOK_EVERY_MS = 2;

/**
 * A server of this kind with a wall clock of its own, which jumps.
 *
 * @param wallMs what that clock says
 */
export function onOwnClock<S extends { stop(): Promise<void> }>(
  definition: Definition<S>,
  wallMs: (stage: S) => Promise<number>,
): StoreKind {
  const { name, leaseMs, hasWire } = definition;
  const jump =
    (hours: number) =>
    async (stage: Stage<S>): Promise<Trouble> => {
      stage.hours += hours;
      stage.clock.set(stage.hours);
      const started = performance.now();
      let since = started;
      while (since - started < SHOWN_WITHIN_MS) {
        const asked = performance.now();
        const differs = Math.round(((await wallMs(stage.inner)) - Date.now()) / HOUR_MS);
        if (differs === stage.hours) return { struck: 1, undo: () => Promise.resolve(), ms: performance.now() - since };
        since = asked;
        await sleep(LOOK_EVERY_MS);
      }
      throw new Error(`The clock of ${name} was to differ by ${stage.hours} hours.`);
    };
  return defineStore<Stage<S>>({
    ...{ name, leaseMs, hasWire, isSpecial: true },
    start: () => startOnOwnClock(definition),
    url: ({ inner }, sessionMs) => definition.url(inner, sessionMs),
    residue: ({ inner }) => definition.residue(inner),
    troubles: { F46: jump(1), F47: jump(-1) },
  });
}

interface Stage<S> {
  readonly inner: S;
  readonly clock: OwnClock;
  hours: number;
  stop(): Promise<void>;
}

async function startOnOwnClock<S extends { stop(): Promise<void> }>(definition: Definition<S>): Promise<Stage<S>> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-clock-'));
  // Servers run as somebody else.
  await chmod(folder, 0o755);
  const clock = await OwnClock.make(join(folder, 'clock'), definition.hasThreads ? 'each second' : 'at once');
  const inner = await definition.start(clock.environment);
  return {
    ...{ inner, clock, hours: 0 },
    stop: async () => {
      await inner.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
