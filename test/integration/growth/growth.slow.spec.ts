import { runNode } from '../../support/processes/run-node.js';
import { startPostgres } from '../../support/servers/sql-server.js';

/** Compiled code would count as growth of the heap. */
const FLAGS = ['--expose-gc', '--max-opt=0', '--no-flush-bytecode', '--import=./test/integration/growth/meter.mjs'];

async function measure<T>(script: string, ...args: string[]): Promise<Record<string, T>> {
  const { code, output } = await runNode([...FLAGS, `test/integration/growth/${script}`, ...args]);
  if (code !== 0 || !output.startsWith('{')) throw new Error(output);
  return JSON.parse(output) as Record<string, T>;
}

describe('a chain in which each call starts the next', () => {
  const CHAINS = [
    'timer',
    'timer with a transaction of pg',
    'timer with a transaction of TypeORM',
    'timer in a savepoint of a joined transaction',
    'timer in a joined method with a callback',
    'timer with several keys and a listener on their signal',
    'call that overlaps the next one',
    'event',
    'event with a transaction',
    'CQRS',
    'retry after an error',
    'retry after a lost lease',
    'job',
    'leader',
    'refresh()',
  ];
  let results: Record<string, { operations: number; laterOperations: number; bytesPerCall: number }>;

  beforeAll(async () => {
    const server = await startPostgres();
    try {
      results = await measure('chains.child.mjs', server.adminUrl, ...CHAINS);
    } finally {
      await server.stop();
    }
  }, 300_000);

  it.each(CHAINS)('needs the same memory and work after 100 and after 1,000 calls: %s', (name) => {
    const { operations, laterOperations, bytesPerCall } = results[name]!;
    expect(operations).toBeGreaterThan(0);
    // A heartbeat can fall into either measurement.
    expect(laterOperations / operations).toBeLessThan(1.2);
    // A lease alone takes over 1,000 bytes.
    expect(bytesPerCall).toBeLessThan(200);
  });
});

describe('a call with many keys', () => {
  let results: Record<string, [number, number]>;
  beforeAll(async () => {
    results = await measure('many-keys.child.mjs');
  }, 300_000);

  it.each([
    'acquiring the keys one by one',
    'describing them for a heartbeat',
    'finding the lease of each key',
    'joining them all',
    'releasing them',
    'acquiring them after one was busy',
  ])('needs about the same work per key with ten times the keys: %s', (name) => {
    const [few, many] = results[name]!;
    // Sorting and the heap of timers add a logarithmic share.
    expect(many / few).toBeLessThan(1.5);
  });
});

describe('nested calls with `checkOrder`', () => {
  let results: Record<string, [number, number]>;
  beforeAll(async () => {
    results = await measure('nested.child.mjs');
  }, 300_000);

  it.each([
    'holders that share an inner key',
    'holders that share a key between two of their own',
    'key lists that share their first key',
    'levels on one key',
    'levels of Observables',
    'a value that passes through levels of Observables',
    'a subscriber that leaves levels of Observables',
    'a subscriber that leaves levels of Observables above one that a method resolves to',
    'levels that resolve to an Observable',
    'levels that resolve to an Observable, which the subscriber leaves',
    'levels that resolve to an Observable, which nobody subscribes to',
    'levels that resolve to an Observable, which calls the next level',
  ])('need about the same work per call with ten times the calls: %s', (name) => {
    const [few, many] = results[name]!;
    expect(few).toBeGreaterThan(0);
    expect(many / few).toBeLessThan(1.2);
  });

  it('need few steps for each enclosing call if each level locks a new key', () => {
    const [few, many] = results['levels on new keys']!;
    // The average call has 135 more enclosing calls.
    expect((many - few) / 135).toBeLessThan(20);
  });
});

describe('`leads()`', () => {
  let results: Record<string, Record<'operations' | 'ledKeys', number>[]>;
  beforeAll(async () => {
    results = await measure('leaders.child.mjs');
  }, 300_000);

  it.each([
    ['leads', 300],
    ['does not lead', 0],
  ])('needs the same work with 30 and with 300 leaders, for a key that the process %s', (name, ledKeys) => {
    const [few, many] = results[name]!;
    expect(many!.ledKeys).toBe(ledKeys);
    expect(few!.operations).toBeGreaterThan(0);
    expect(many!.operations / few!.operations).toBeLessThan(1.2);
  });
});

describe('the waiters of a method with `batch`', () => {
  let results: Record<string, Record<'operations' | 'bytes' | 'retainedBytes' | 'runs', number>[]>;
  beforeAll(async () => {
    results = await measure('batches.child.mjs');
  }, 300_000);

  it.each([
    ['equal arguments', 100],
    ['100 different arguments', 100],
    ['different arguments', 10_000],
  ])('need the same work and memory per call for 1,000 and for 10,000 calls with %s', (name, runs) => {
    const [few, many] = results[name]!;
    expect(many!.runs).toBe(runs);
    expect(many!.operations / few!.operations).toBeLessThan(1.2);
    expect(many!.bytes / few!.bytes).toBeLessThan(1.5);
    // A waiting call takes over 1,000 bytes.
    expect(many!.retainedBytes).toBeLessThan(100);
  });
});
