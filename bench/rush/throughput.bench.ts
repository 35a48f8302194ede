import type { Benchmark } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { describeNetwork, measureOnServer, type Network, type Round } from './servers.js';
import { lockFreeKeys } from './throughput.work.js';

export function createFreeKeys(network: Network, keys: number): Benchmark {
  const measure = ({ target, ms }: Round) => runInChild('rush/throughput.work', lockFreeKeys, { ...target, keys, ms });
  return {
    name: `${network.backend}, ${String(keys)} callers, each with its own key`,
    settings: `one process with the default options; ${describeNetwork(network)}`,
    better: 'more',
    ...measureOnServer(network, measure),
  };
}
