import { randomUUID } from 'node:crypto';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import type { ClaimResult } from '../../../lib/core/recipes/claims/claim.js';
import { runCli } from '../../support/cli/cli-process.js';
import type { Child } from '../../support/processes/child.js';
import { rounds } from '../../support/rounds.js';
import { Children } from './children.js';
import { describeClaimRules } from './claim-rules.js';

const PROCESSES = rounds('claimProcesses');

/** The rules for claims, and those that need other processes. */
export function describeClaimsOnServer(start: () => Promise<{ readonly url: string; stop(): Promise<void> }>): void {
  let server: Awaited<ReturnType<typeof start>>;
  const processes = new Children();

  beforeAll(async () => {
    server = await start();
  }, 300_000);
  afterAll(async () => {
    await processes.stopAll();
    await server.stop();
  }, 60_000);

  describe('in one process', () => {
    describeClaimRules(() => loadBackend(server.url));
  });

  it('gives a claim to exactly one of several processes, and `inspect` shows it after they have exited', async () => {
    const children: Child[] = [];
    // One at a time, because twenty processes that start together can exceed their connection timeouts.
    while (children.length < PROCESSES) {
      children.push(processes.start('claim', server.url));
      await children.at(-1)!.receive();
    }
    const key = randomUUID();
    children.forEach((child, i) => child.send({ key, options: { owner: `process ${i}`, ttl: '10m' } }));
    const results = (await Promise.all(children.map((child) => child.receive()))) as ClaimResult[];
    const winners = results.flatMap((result) => (result.claimed ? [result.claim] : []));
    expect(winners).toHaveLength(1);
    const namedOwners = results.flatMap((result) => (result.claimed ? [] : [result.owner]));
    expect(namedOwners).toEqual(Array(PROCESSES - 1).fill(winners[0]?.owner));

    for (const child of children) child.send('close');
    await Promise.all(children.map((child) => child.exited));
    const { code, stdout } = await runCli(['inspect', key, '--json', '--url', server.url]);
    expect([code, JSON.parse(stdout)]).toMatchObject([0, { state: 'free', claim: winners[0] }]);
  }, 180_000);
}
