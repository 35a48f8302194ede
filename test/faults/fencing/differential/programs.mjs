// A program is the body of one transaction, as JSON: `{ start, steps }`. `interpreter.mjs` defines both parts.
import * as fc from 'fast-check';

const PROGRAMS_PER_SEED = 5;

/** Every run has these, so that no kind of step depends on the seed. Add the programs that have found a fault. */
const FIXED = [
  { steps: ['create', { nest: ['update'] }, 'load', 'parallel', 'isolation', 'setVariable'] },
  { steps: ['create', 'setVariable', 'throw'] },
  { steps: ['throwString'] },
  { steps: ['duplicate'] },
  { steps: [{ try: ['duplicate'] }] },
  { steps: [{ try: ['duplicate'] }, 'insert'] },
  { steps: [{ try: ['duplicate'] }, { nest: ['update'] }] },
  { steps: [{ nest: ['update', { try: [{ nest: ['create', 'duplicate'] }] }, 'insert'] }, 'load'] },
  { steps: [{ nest: ['create'] }, { try: [{ nest: ['update', 'throw'] }] }, 'load', 'throw'] },
  { start: 'from a timer', steps: ['create', 'load'] },
  { start: 'from a timer, stale', steps: [] },
  { steps: [{ try: [{ nest: [{ try: ['invalid'] }] }] }, 'collect'] },
  { steps: ['close'] },
  { steps: [{ try: [{ nest: ['duplicate'] }] }, 'insert', 'close'] },
  { steps: ['close', { try: [{ nest: ['update'] }] }, { try: ['parallel'] }, 'create'] },
];

const weighted = (weights) =>
  fc.oneof(...Object.entries(weights).map(([value, weight]) => ({ weight, arbitrary: fc.constant(value) })));

const succeeding = weighted({ insert: 4, update: 4, create: 4, load: 4, parallel: 2, isolation: 1, setVariable: 1 });
const failing = weighted({ duplicate: 4, invalid: 2, throw: 3, throwString: 1 });

/** A few steps. In `failures` of ten blocks, a failing step follows them. */
function block(depth, failures) {
  const steps = fc.array(step(depth), { minLength: 1, maxLength: depth + 2 });
  return fc.tuple(steps, fc.nat(9), failing).map(([first, roll, last]) => (roll < failures ? [...first, last] : first));
}

function step(depth) {
  if (depth === 0) return succeeding;
  return fc.oneof(
    { weight: 8, arbitrary: succeeding },
    { weight: 2, arbitrary: block(depth - 1, 1).map((nest) => ({ nest })) },
    { weight: 2, arbitrary: block(depth - 1, 7).map((nest) => ({ try: [{ nest }] })) },
    { weight: 1, arbitrary: block(depth - 1, 9).map((steps) => ({ try: steps })) },
  );
}

// Garbage collection and a new client each take as long as several programs, so they are rare.
const program = fc
  .tuple(
    weighted({ directly: 48, 'from a timer': 1, 'from a timer, stale': 1 }),
    block(2, 2),
    weighted({ insert: 47, collect: 1, close: 2 }),
    fc.nat(),
  )
  .map(([start, steps, added, index]) => ({ start, steps: steps.toSpliced(index % (steps.length + 1), 0, added) }));

export async function listPrograms(seeds, client) {
  const generate = async (seed) => {
    const samples = await fc.sample(program, { seed, numRuns: PROGRAMS_PER_SEED, plugins: [fc.unbiased()] });
    return samples.map((each) => ({ seed, ...each }));
  };
  const programs = [FIXED, ...(await Promise.all(seeds.map(generate)))].flat();
  // Prisma 6 hangs if it is closed during its own transaction, so there is nothing to compare with.
  return client === 'Prisma 6' ? programs.filter(({ steps }) => !steps.includes('close')) : programs;
}
