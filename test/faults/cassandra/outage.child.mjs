// Child process of connections.cassandra.spec.ts. It pings the backend for each `ping` message, and closes it for
// a `close` message. It must then exit without being killed.
// Usage: node outage.child.mjs <backend URL>
import { cassandra } from 'nestjs-locked/cassandra';

const backend = cassandra({ url: process.argv[2], createTable: true });

process.on('message', async (message) => {
  if (message === 'close') {
    const closing = backend.close();
    process.send('closing');
    await closing;
    process.disconnect();
  } else {
    const result = await backend.ping().then(
      () => 'reachable',
      ({ code }) => code,
    );
    if (process.connected) process.send(result);
  }
});
