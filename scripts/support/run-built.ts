import { install } from './install.ts';

/** Installs and builds what is missing, runs a file of `dist` in the foreground, and returns its exit code. */
export async function runBuilt(file: string, args: string[] = []): Promise<number> {
  install();
  // These modules import packages that may only just have been installed.
  const { build } = await import('./build.ts');
  const { run } = await import('./run.ts');
  await build();
  return await run(process.execPath, [file, ...args]);
}
