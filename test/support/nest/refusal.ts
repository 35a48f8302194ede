import { lockChannels } from 'nestjs-locked';
import { subscribeTo } from '../subscribe-to.js';

/** Resolves with the error code of the next failed acquisition, as published on the `refused` channel. */
export function nextRefusal(): Promise<string> {
  return new Promise((resolve) => {
    const unsubscribe = subscribeTo(lockChannels.refused, ({ code }) => {
      unsubscribe();
      resolve(code);
    });
  });
}
