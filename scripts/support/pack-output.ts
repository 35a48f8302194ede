import { ScriptError } from './script.ts';

interface Tarball {
  readonly filename: string;
  readonly files: readonly { path: string }[];
}

/** Parses the output of `npm pack --json`: an array up to npm 11, and an object keyed by package name since npm 12. */
export function parsePackOutput(output: string): Tarball {
  const [tarball] = Object.values(JSON.parse(output) as Tarball[] | Record<string, Tarball>);
  if (!tarball) throw new ScriptError(`npm pack named no tarball:\n${output}`);
  return tarball;
}
