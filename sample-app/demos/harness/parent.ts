/** Makes this process exit when its parent exits for any reason. The database rolls back any unfinished order. */
export function exitWithParent(): void {
  process.once('disconnect', () => process.exit(1));
  // The parent may have exited while this process was loading.
  if (process.send && !process.connected) process.exit(1);
}

/** The status messages that a child process sends to the demo runner. */
export type ProcessStatus = 'ready' | 'paused' | StaleWrite;

/** The outcome of a transaction whose process was paused just before BEGIN. */
export type StaleWrite = 'written' | 'refused';

/** Sends a status or a demo-specific object to the parent, and resolves when it has been sent. */
export async function sendToParent(message: ProcessStatus | object): Promise<void> {
  // The callback ignores send errors. `exitWithParent` handles a parent that has exited.
  await new Promise<void>((resolve) => {
    if (!process.send) resolve();
    process.send?.(message, undefined, undefined, () => {
      resolve();
    });
  });
}

export function onParentCommand(command: 'pause', handler: () => void): void {
  process.on('message', (message) => {
    if (message === command) handler();
  });
}
