import { jest } from '@jest/globals';
import { readShow } from '../../../sample-app/demos/shows.js';

/** Stands for the end of the process. */
class Exit extends Error {
  constructor(readonly code: unknown) {
    super('the process has ended');
  }
}

/** What `npm start` says, and how it ends, where it has only to read its command line. No process is started for that. */
export function answerTo(args: readonly string[]): { code: unknown; stdout: string; stderr: string } {
  const said = { stdout: '', stderr: '' };
  const hear = (stream: keyof typeof said): (() => void) => {
    const spy = jest.spyOn(process[stream], 'write').mockImplementation((text) => {
      said[stream] += String(text);
      return true;
    });
    return () => spy.mockRestore();
  };
  const exit = jest.spyOn(process, 'exit').mockImplementation((code) => {
    throw new Exit(code);
  });
  const restores = [hear('stdout'), hear('stderr'), () => exit.mockRestore()];
  try {
    readShow([process.execPath, 'npm start', ...args]);
    return { code: undefined, ...said };
  } catch (error) {
    if (error instanceof Exit) return { code: error.code, ...said };
    throw error;
  } finally {
    for (const restore of restores) restore();
  }
}
