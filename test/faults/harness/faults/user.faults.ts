import type { Habit } from '../workload/task.js';
import { everywhere, type Fault } from './fault.js';

/** What users do to locks; it goes on all the time, and a bout only lets some pass. */
const habit = (id: string, name: Habit, what: string): Fault => ({
  ...{ id, name, what, applies: everywhere, habits: [name, name, 'plain'], isHarmless: true },
  isShownBy: (event) => event.op === 'habit' && event.habit === name,
  async bout({ leases }) {
    await leases(1, 2);
    return 0;
  },
});

export const userFaults: readonly Fault[] = [
  habit('F05', 'throws', 'the work throws'),
  habit('F06', 'releases-twice', 'a lease is released several times, concurrently and later'),
  habit('F07', 'aborts', 'callers abort while they wait'),
  habit('F13', 'joins', 'concurrent reentrant calls take the key of their caller'),
  { ...habit('F65', 'never-settles', 'the work never settles and is ended by maxHold'), isHarmless: false },
];
