import type { Scenario } from '../workload/worker-config.js';
import { onAllBackends, type Fault } from './fault.js';

/**
 * Creates a fault that the calling code causes. The scenario runs continuously, so an injection only lets time pass.
 */
const scenarioFault = (id: string, name: Scenario, description: string): Fault => ({
  ...{ id, name, description, applies: onAllBackends, scenarios: [name, name, 'plain'], isHarmless: true },
  isEvidence: (event) => event.op === 'scenario' && event.scenario === name,
  async inject({ waitLeases }) {
    await waitLeases(1, 2);
    return 0;
  },
});

export const userFaults: readonly Fault[] = [
  scenarioFault('F05', 'throws', 'the callback throws'),
  scenarioFault('F06', 'releases-twice', 'a lease is released several times, concurrently and later'),
  scenarioFault('F07', 'aborts', 'callers abort while they wait'),
  scenarioFault('F13', 'shares', 'concurrent reentrant calls lock a key that their caller holds'),
  {
    ...scenarioFault('F65', 'never-settles', 'the callback never settles, and maxHold ends the lease'),
    isHarmless: false,
  },
];
