/** Its arguments and its result travel between processes. */
export type TakeTurn = (...args: never[]) => Promise<object>;

/** Runs in a process of its own. It opens its connections, and returns the function that takes each turn. */
export type Contestant<Input, Turn extends TakeTurn> = (input: Input) => Promise<Turn>;

interface Entry {
  readonly module: string;
  readonly name: string;
  readonly input: unknown;
}

/** Starts a contestant, and then answers each message of the parent with the result of a turn. */
export async function serveTurns({ module, name, input }: Entry): Promise<void> {
  const loaded = (await import(`../${module}.js`)) as Record<string, Contestant<unknown, TakeTurn> | undefined>;
  const contestant = loaded[name];
  if (!contestant) throw new Error(`The module ${module} does not export ${name}.`);

  const takeTurn = await contestant(input);
  // A failed turn is an unhandled rejection. It ends this process, which fails the benchmark.
  process.on('message', (args: never[]) => void takeTurn(...args).then((result) => process.send?.(result)));
}
