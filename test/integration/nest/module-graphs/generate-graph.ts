// Generates the module graph of an application as plain data, so that a failure can print it.

/** How a module's service gets its lock. NestJS sees no dependency on LockModule in the last two. */
const LOCK_STYLES = ['decorator', 'service', 'factory', 'moduleRef'] as const;

export type LockStyle = (typeof LOCK_STYLES)[number];

export interface FeaturePlan {
  readonly name: string;
  readonly isGlobal: boolean;
  readonly isDynamic: boolean;
  readonly lockStyle: LockStyle | undefined;
  /** The features that this one imports. */
  readonly imports: readonly string[];
  /** Those of its imports whose service it injects. */
  readonly injects: readonly string[];
  readonly importsLockModule: boolean;
}

/** The module of the application's own client, which the backend borrows. */
export interface ClientPlan {
  readonly isGlobal: boolean;
  /** Whether `forRootAsync()` lists it in its `imports`. Only a global module can do without. */
  readonly isListed: boolean;
  /** Whether the options inject the client. Only a listed module that is not global can do without. */
  readonly isInjected: boolean;
  readonly hasLockedService: boolean;
  /** The global features whose service one of its providers injects. */
  readonly injects: readonly string[];
}

export interface GraphPlan {
  readonly features: readonly FeaturePlan[];
  readonly client: ClientPlan | undefined;
  /** The names of features, and `locks`, `metrics` and `client`. */
  readonly rootImports: readonly string[];
}

export function generateGraph(random: () => number): GraphPlan {
  const hasClient = random() < 0.5;

  const features: FeaturePlan[] = [];
  for (let count = 2 + Math.floor(random() * 5); count > 0; count--) {
    features.push(generateFeature(random, features, !hasClient));
  }
  const client = hasClient ? generateClient(random, features) : undefined;

  const imported = new Set(features.flatMap(({ imports }) => imports));
  const atRoot = features.map(({ name }) => name).filter((name) => !imported.has(name) || random() < 0.3);
  const rootImports = shuffle(random, [...atRoot, 'locks', 'metrics']);

  if (client && (client.isGlobal || random() < 0.5)) {
    // The manual asks for a global client before LockModule.
    const positions = client.isGlobal ? rootImports.indexOf('locks') : rootImports.length;
    rootImports.splice(Math.floor(random() * (positions + 1)), 0, 'client');
  }

  return { features, client, rootImports };
}

function generateClient(random: () => number, features: readonly FeaturePlan[]): ClientPlan {
  const isGlobal = random() < 0.5;
  return {
    isGlobal,
    isListed: !isGlobal || random() < 0.5,
    isInjected: isGlobal || random() < 0.7,
    hasLockedService: random() < 0.5,
    injects: features.filter((feature) => feature.isGlobal && random() < 0.4).map(({ name }) => name),
  };
}

function generateFeature(random: () => number, earlier: readonly FeaturePlan[], mayImportLocks: boolean): FeaturePlan {
  const imports = earlier.map(({ name }) => name).filter(() => random() < 0.4);
  return {
    name: `feature${earlier.length}`,
    isGlobal: random() < 0.4,
    isDynamic: random() < 0.5,
    lockStyle: LOCK_STYLES[Math.floor(random() * (LOCK_STYLES.length + 1))],
    imports,
    injects: imports.filter(() => random() < 0.7),
    importsLockModule: mayImportLocks && random() < 0.2,
  };
}

function shuffle<T>(random: () => number, items: readonly T[]): T[] {
  return items
    .map((item) => ({ item, rank: random() }))
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ item }) => item);
}
