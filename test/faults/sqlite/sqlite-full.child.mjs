// Acquires new keys until the backend fails, then prints the granted keys and the error. A file size limit simulates a
// full disk.
import { openBackend } from '../../support/processes/open-backend.mjs';

const backend = await openBackend(process.argv[2]);
const { signal } = new AbortController();
const granted = [];
let error;
for (let i = 0; i < 5_000 && error === undefined; i++) {
  const request = { key: `key ${i}`, owner: `owner ${i}`, leaseMs: 600_000, turns: 1, mode: 'exclusive', signal };
  try {
    await backend.acquire(request);
    granted.push(request.key);
  } catch (thrown) {
    error = { code: thrown.code, outcome: thrown.outcome, transient: thrown.transient };
  }
}
console.log(JSON.stringify({ granted, error }));
