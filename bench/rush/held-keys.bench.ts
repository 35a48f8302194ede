import type { Benchmark, Metrics } from '../support/benchmark.js';
import { receive, startChild, stopChild } from '../support/child.js';
import type { Fault } from './faults.js';
import { type HeldKeys, holdKeys } from './held-keys.work.js';
import { describeNetwork, measureOnServer, type Network, type Round } from './servers.js';

/** Longer than the time over which the requests arrive, so that all keys are held together. */
const HOLD_MS = 15_000;

type Load = Network & Omit<HeldKeys, 'holdMs'>;

export function createHeldKeys(load: Load, fault?: Fault): Benchmark {
  const { backend, keys, mode, rampMs } = load;

  const measure = async ({ target, proxy }: Round): Promise<Metrics> => {
    const child = startChild('rush/held-keys.work', holdKeys, { ...target, keys, mode, rampMs, holdMs: HOLD_MS });
    await receive(child);
    const injection = fault?.inject(child, proxy);
    try {
      return ((await receive(child)) as { output: Metrics }).output;
    } finally {
      await Promise.all([stopChild(child), injection]);
    }
  };

  return {
    name: `${backend}, ${String(keys)} ${mode} locks, requested within ${String(rampMs / 1000)} s and held for ${String(HOLD_MS / 1000)} s`,
    settings: `one process with the default options; ${describeNetwork(load)}${fault ? `; ${fault.description}` : ''}`,
    better: 'less',
    ...measureOnServer(load, measure),
  };
}
