import { lockChannels } from 'nestjs-locked';
import { hear } from '../../support/hear.js';

/** Resolves with the error code of the next failed acquisition, as published on the `refused` channel. */
export function nextRefusal(): Promise<string> {
  return new Promise((resolve) => {
    const unsubscribe = hear(lockChannels.refused, ({ code }) => {
      unsubscribe();
      resolve(code);
    });
  });
}
