// Preloaded into an application and its worker threads. Refuses each TCP connection to a host other than `localhost`,
// before the name is resolved. It also prints the error for checkOutput(), because the caller may swallow it.
const { writeSync } = require('node:fs');
const { Socket } = require('node:net');

const LOCAL_HOSTS = new Set(['localhost', '127.0.0.1', '::1']);

/** `net.connect()` passes its arguments as one array. */
function getHost(args) {
  const [target, host] = args.flat();
  if (typeof target === 'object') return target.host;
  return typeof host === 'string' ? host : undefined;
}

Socket.prototype.connect = new Proxy(Reflect.get(Socket.prototype, 'connect'), {
  apply(connect, socket, args) {
    const host = getHost(args);
    if (!host || LOCAL_HOSTS.has(host)) return Reflect.apply(connect, socket, args);

    const message = `Refused an outside connection to ${host}`;
    writeSync(2, `${message}\n`);
    throw new Error(message);
  },
});
