// Connects, reports that it is ready, and then makes the claim() call of each message until `close`.
// Started by server-rules.ts.
import { Locker } from 'nestjs-locked/core';
import { openBackend } from '../../support/processes/open-backend.mjs';

const locker = new Locker(await openBackend(process.argv[2]));
await locker.getClaim('warm-up');
process.on('message', async (message) => {
  if (message === 'close') process.disconnect();
  else process.send(await locker.claim(message.key, message.options));
});
process.once('disconnect', () => void locker.close());
process.send('ready');
