// The module order relies on private members of NestJS. This spec checks their effect, not their existence.
import { isInstalledAtLeast } from '../../../support/installed-version.js';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import { createSeededRandom } from '../../../support/random.js';
import { rounds, SEED } from '../../../support/rounds.js';
import { type FeaturePlan, generateGraph, type GraphPlan } from './generate-graph.js';
import { GraphRun, type HookResult } from './run-graph.js';

/** From this version on, a module shuts down after the global modules that inject from it. */
const FOLLOWS_INJECTIONS = isInstalledAtLeast('@nestjs/core', '12.8.0');

function shutsDownWithGlobals(feature: FeaturePlan, all: readonly FeaturePlan[]): boolean {
  if (feature.isGlobal) return true;
  const users = all.filter(({ injects }) => injects.includes(feature.name));
  return FOLLOWS_INJECTIONS && users.some((user) => shutsDownWithGlobals(user, all));
}

/** With a borrowed client, the locks end when LockModule shuts down, which can precede the last hook of a global module. */
function mayBeRefused({ client, features }: GraphPlan, { feature, hook }: HookResult): boolean {
  if (client === undefined || hook !== 'onApplicationShutdown') return false;
  return (
    IS_NESTJS_10 ||
    shutsDownWithGlobals(
      features.find(({ name }) => name === feature)!,
      features,
    )
  );
}

/** A global client and a feature that injects LockService are in a cycle, in which NestJS keeps the order of imports. */
function listStartedBeforeClient({ client, features }: GraphPlan): readonly string[] {
  if (!client || !FOLLOWS_INJECTIONS) return [];

  const injectsLocks = (name: string): boolean => {
    const { lockStyle, injects } = features.find((feature) => feature.name === name)!;
    return lockStyle === 'decorator' || lockStyle === 'service' || injects.some(injectsLocks);
  };
  return client.injects.filter((name) => !client.isGlobal || !injectsLocks(name));
}

function findViolations(plan: GraphPlan, { events, results }: GraphRun): string[] {
  const violations = results
    .filter((each) => each.result !== 'measured' && !(each.result === 'LOCK_SHUTDOWN' && mayBeRefused(plan, each)))
    .map(({ feature, hook, result }) => `${feature} ${hook}: ${String(result)}`);

  const expectOrder = (first: string, second: string): void => {
    const isInOrder = events.includes(first) && events.indexOf(first) < events.indexOf(second);
    if (!isInOrder) violations.push(`"${first}" does not precede "${second}"`);
  };
  for (const { name } of plan.features) {
    expectOrder(`${name} onApplicationBootstrap`, 'leader starts');
    expectOrder('leader stops', `${name} onModuleDestroy`);
  }
  if (plan.client) expectOrder('backend closes', 'client closes');

  for (const name of listStartedBeforeClient(plan)) expectOrder(`${name} onModuleInit`, 'client logs in');

  return violations;
}

function planFeature(name: string, plan: Partial<FeaturePlan>): FeaturePlan {
  const defaults = { isGlobal: false, isDynamic: false, lockStyle: undefined, importsLockModule: false };
  return { name, ...defaults, imports: plan.injects ?? [], injects: [], ...plan };
}

const EXAMPLES: Record<string, GraphPlan> = {
  "the client's module has a locked service": {
    features: [],
    client: { isGlobal: false, isListed: true, isInjected: true, hasLockedService: true, injects: [] },
    rootImports: ['metrics', 'locks'],
  },
  "a global client's module has a locked service, and follows a global module that locks": {
    features: [planFeature('audit', { isGlobal: true, lockStyle: 'decorator' })],
    client: { isGlobal: true, isListed: true, isInjected: true, hasLockedService: true, injects: [] },
    rootImports: ['metrics', 'audit', 'client', 'locks'],
  },
  "the client's module has a locked service, and injects from a later global module": {
    features: [planFeature('secrets', { isGlobal: true })],
    client: { isGlobal: false, isListed: true, isInjected: true, hasLockedService: true, injects: ['secrets'] },
    rootImports: ['metrics', 'locks', 'secrets'],
  },
  'an earlier global module locks in its hooks': {
    features: [planFeature('audit', { isGlobal: true, lockStyle: 'moduleRef' })],
    client: undefined,
    rootImports: ['metrics', 'audit', 'locks'],
  },
  'a later global module locks in its hooks': {
    features: [planFeature('audit', { isGlobal: true, lockStyle: 'decorator' })],
    client: undefined,
    rootImports: ['locks', 'metrics', 'audit'],
  },
  "an earlier global module injects a factory's provider, which locks in its hooks": {
    features: [
      planFeature('store', { lockStyle: 'factory' }),
      planFeature('audit', { isGlobal: true, injects: ['store'] }),
    ],
    client: undefined,
    rootImports: ['metrics', 'audit', 'locks'],
  },
};

it.each(Object.entries(EXAMPLES))('locks start first and stop last if %s', async (_name, plan) => {
  expect(findViolations(plan, await GraphRun.of(plan))).toEqual([]);
});

describe('in a random module graph', () => {
  it('locks start first and stop last, and leaders start last and stop first', async () => {
    const random = createSeededRandom(SEED);
    const failures: { violations: string[]; plan: string }[] = [];
    let lockedHooks = 0;

    for (let round = 0; round < rounds('moduleGraphs'); round++) {
      const plan = generateGraph(random);
      const run = await GraphRun.of(plan);
      const violations = findViolations(plan, run);
      if (violations.length > 0) failures.push({ violations, plan: JSON.stringify(plan) });
      lockedHooks += run.results.length;
    }

    expect({ failed: failures.length, first: failures[0] }).toEqual({ failed: 0, first: undefined });
    expect(lockedHooks).toBeGreaterThan(rounds('moduleGraphs'));
  }, 180_000);
});
