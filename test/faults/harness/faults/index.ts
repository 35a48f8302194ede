import { clockFaults } from './clock.faults.js';
import type { Fault } from './fault.js';
import { networkFaults } from './network.faults.js';
import { processFaults } from './process.faults.js';
import { queueFaults } from './queue.faults.js';
import { revokeFault } from './revoke.fault.js';
import { serverFaults } from './server.faults.js';
import { userFaults } from './user.faults.js';

export const FAULTS: readonly Fault[] = [
  ...clockFaults,
  ...processFaults,
  revokeFault,
  ...userFaults,
  ...networkFaults,
  ...serverFaults,
  ...queueFaults,
].sort((a, b) => a.id.localeCompare(b.id));
