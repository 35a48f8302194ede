import { type ChildProcess, fork, type ForkOptions } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { StartBarrier } from './start-barrier.js';

type Work<Input, Output> = (input: Input) => Promise<Output>;

/** A message from the child: it has reached the start barrier, or it has a result. */
type Message<Output> = { readonly ready: true } | { readonly output: Output };

const OWN_FOLDER = fileURLToPath(new URL('../', import.meta.url));
let children = { folder: OWN_FOLDER, isUsed: false };

/** Starts the processes of `measure` from another copy of the compiled `bench/`. Only one case runs at a time. */
export async function startChildrenFrom<T>(folder: string, measure: () => Promise<T>): Promise<T> {
  const own = children;
  children = { folder, isUsed: false };
  try {
    const result = await measure();
    if (!children.isUsed) throw new Error('This case starts no process, so it cannot measure another build.');
    return result;
  } finally {
    children = own;
  }
}

/** Returns the copy of `bench/` from which the processes of the current case run. */
export function getChildFolder(): string {
  children.isUsed = true;
  return children.folder;
}

/**
 * Runs an exported function in a new process, so that no case inherits the heap, compiled code or async hooks of
 * another case.
 *
 * @param module the path of the module that exports `work`, relative to `bench/` and without an extension
 * @param barrier the barrier at which `work` waits for other processes when it calls `waitForStart()`
 */
export async function runInChild<Input, Output>(
  module: string,
  work: Work<Input, Output>,
  input: Input,
  barrier?: StartBarrier,
): Promise<Output> {
  return await waitForOutput(startChild(module, work, input), `${module}.${work.name}`, barrier);
}

/** Waits for the result of a process from {@link startChild}, and ends the process. */
export async function waitForOutput<Output>(
  child: ChildProcess,
  name: string,
  barrier?: StartBarrier,
): Promise<Output> {
  const result = new Promise<Output>((resolve, reject) => {
    child.on('message', (message: Message<Output>) => {
      if ('ready' in message) {
        barrier?.arrive();
        void barrier?.startAt.then((startAt) => child.send(startAt));
      } else {
        resolve(message.output);
        child.disconnect();
      }
    });
    // Without this, the other processes would wait at the barrier forever after one has failed.
    barrier?.failed.addEventListener('abort', () => child.kill());
    child.once('exit', (code) => {
      if (code !== 0) barrier?.fail();
      reject(new Error(`${name} exited with code ${String(code)} before it returned a result.`));
    });
  });
  try {
    return await result;
  } finally {
    await waitForExit(child);
  }
}

/**
 * Like {@link runInChild}, but returns the process. The caller handles its messages and must end it.
 *
 * @param node the flags of Node
 */
export function startChild<Input>(
  module: string,
  work: Work<Input, unknown>,
  input: Input,
  node: Pick<ForkOptions, 'execArgv'> = {},
): ChildProcess {
  const entry = join(getChildFolder(), 'support/child.entry.js');
  // Results can contain typed arrays, which need the advanced serialisation.
  return fork(entry, [module, work.name, JSON.stringify(input)], { serialization: 'advanced', ...node });
}

/** Waits for the next message of a process from {@link startChild}. */
export async function receive(child: ChildProcess): Promise<unknown> {
  const settled = new AbortController();
  const next = (event: string): Promise<unknown[]> => once(child, event, { signal: settled.signal });
  const failure = next('exit').then(([code]) => {
    throw new Error(`A process exited with code ${String(code)} before it replied.`);
  });
  const [message] = await Promise.race([next('message'), failure]).finally(() => settled.abort());
  return message;
}

/** Ends a process from {@link startChild}. */
export async function stopChild(child: ChildProcess): Promise<void> {
  if (child.connected) child.disconnect();
  await waitForExit(child);
}

function waitForExit(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve();
  return new Promise((resolve) =>
    child.once('exit', () => {
      resolve();
    }),
  );
}
