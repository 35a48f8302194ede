// The random numbers of a child process. Its parent passes the seed with `withChildSeed()` from rounds.ts.
import { createSeededRandom } from '../../../dist/harness/test/support/random.js';

const seed = Number(process.env.LOCKED_CHILD_SEED);
if (!Number.isInteger(seed)) throw new Error('This process has no seed. Start it with `env: withChildSeed(index)`.');

export const random = createSeededRandom(seed);
