import { jest } from '@jest/globals';
import { selectDemo } from '../../../sample-app/demos/select-demo.js';

/** Thrown by the mock of `process.exit`. */
class Exit extends Error {
  constructor(readonly code: unknown) {
    super('process.exit() was called');
  }
}

/** Runs only the argument parser of `npm start`, in this process, and returns its output and exit code. */
export function runArgumentParser(args: readonly string[]): { code: unknown; stdout: string; stderr: string } {
  const output = { stdout: '', stderr: '' };
  const capture = (stream: keyof typeof output): (() => void) => {
    const spy = jest.spyOn(process[stream], 'write').mockImplementation((text) => {
      output[stream] += String(text);
      return true;
    });
    return () => spy.mockRestore();
  };
  const exit = jest.spyOn(process, 'exit').mockImplementation((code) => {
    throw new Exit(code);
  });
  const restores = [capture('stdout'), capture('stderr'), () => exit.mockRestore()];
  try {
    selectDemo([process.execPath, 'npm start', ...args]);
    return { code: undefined, ...output };
  } catch (error) {
    if (error instanceof Exit) return { code: error.code, ...output };
    throw error;
  } finally {
    for (const restore of restores) restore();
  }
}
