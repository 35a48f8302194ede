import { MemoryBackend } from '../../lib/backends/memory/memory.backend.js';
import type { LockBackend } from '../../lib/core/contract/backend.js';
import { describeLockBackend } from '../../lib/testing/index.js';
import type { Fault } from '../support/faulty-backends/fault.js';
import { FifoBackend } from '../support/faulty-backends/fifo-backend.js';
import { generalFaults } from '../support/faulty-backends/general-faults.js';
import { grantFaults } from '../support/faulty-backends/grant-faults.js';
import { HandoffBackend } from '../support/faulty-backends/handoff-backend.js';
import { holdFaults } from '../support/faulty-backends/hold-faults.js';
import { inspectionFaults } from '../support/faulty-backends/inspection-faults.js';
import { markFaults } from '../support/faulty-backends/mark-faults.js';
import { queueEntryFaults } from '../support/faulty-backends/queue-entry-faults.js';
import { queueFaults } from '../support/faulty-backends/queue-faults.js';
import { sharedFaults } from '../support/faulty-backends/shared-faults.js';

const FAULTS = {
  ...grantFaults,
  ...holdFaults,
  ...inspectionFaults,
  ...markFaults,
  ...queueEntryFaults,
  ...queueFaults,
  ...sharedFaults,
  ...generalFaults,
};

const ATTEMPTS = 3;

/** Returns the suite's tests for a faulty backend, by rule title. */
function collectRules(fault: Fault): Map<string, () => Promise<void>> {
  const rules = new Map<string, () => Promise<void>>();
  const make = () => {
    const backend = new MemoryBackend();
    const open: () => LockBackend = fault(backend);
    const residue = () => Promise.resolve(backend.size);
    return Promise.resolve({ open, close: () => Promise.resolve(), leaseMs: 200, timeoutMs: 2_000, residue });
  };
  describeLockBackend('under test', make, {
    describe: (_name, body) => {
      body();
    },
    it: (name, body) => rules.set(name, body),
  });
  return rules;
}

/** Retries the check, because a badly timed pause of the machine can hide a fault of a few ms. */
async function detectsFault(check: () => Promise<void>): Promise<boolean> {
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    try {
      await check();
    } catch {
      return true;
    }
  }
  return false;
}

describeLockBackend('memory, with a queue', () => {
  const memory = new MemoryBackend();
  const queue = new FifoBackend(memory);
  return Promise.resolve({
    open: () => queue,
    close: () => Promise.resolve(),
    leaseMs: 300,
    residue: () => Promise.resolve(memory.size),
  });
});

describeLockBackend('memory, with queue entries', () => {
  const memory = new MemoryBackend();
  const handoff = new HandoffBackend(memory);
  return Promise.resolve({
    open: () => handoff,
    close: () => Promise.resolve(),
    leaseMs: 300,
    residue: () => Promise.resolve(memory.size),
  });
});

describe('the conformance suite', () => {
  it.concurrent.each(Object.entries(FAULTS))('detects that %s', async (_name, { fault, rules }) => {
    const suite = collectRules(fault);
    const undetected = rules.map(async (rule) => {
      const check = suite.get(rule);
      if (check === undefined) return `${rule} (no such rule)`;
      return (await detectsFault(check)) ? undefined : rule;
    });
    expect((await Promise.all(undetected)).filter((rule) => rule !== undefined)).toEqual([]);
  });

  it('has at least one fault for every rule', () => {
    const covered = new Set(Object.values(FAULTS).flatMap(({ rules }) => rules));
    const all = collectRules((backend) => () => backend).keys();
    expect([...all].filter((rule) => !covered.has(rule))).toEqual([]);
  });
});
