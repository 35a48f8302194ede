export type DeclareTest = (name: string, body: () => Promise<void>) => void;

const TIMEOUT_MS = 120_000;

/**
 * Returns a function like `it.concurrent`, for the enclosing `describe` block. The bodies run in one hook, because Jest
 * refuses the dynamic imports of a starting application once another concurrent test has ended.
 */
export function useConcurrentTests(): DeclareTest {
  const bodies: (() => Promise<void>)[] = [];
  let runs: Promise<void>[];

  beforeAll(async () => {
    runs = bodies.map((body) => body());
    await Promise.allSettled(runs);
  }, TIMEOUT_MS);

  return (name, body) => {
    const index = bodies.push(body) - 1;
    it(name, async () => await runs[index]);
  };
}
