// Explains the usual mistakes in an address that comes from environment variables. No advice quotes a value, because a
// misplaced URL can contain a password.

import { isIP } from 'node:net';

const KUBERNETES_PORT =
  'The port must be a number from 1 to 65535. For a service named redis, Kubernetes sets REDIS_PORT to a tcp:// URL, ' +
  'and REDIS_SERVICE_PORT to the number.';

/** Returns advice if the value cannot be a host. */
export function explainHost(host: unknown): string | undefined {
  if (typeof host !== 'string' || isIP(host)) return undefined;
  if (host.includes('://')) return 'It is a URL. Pass it as `url`.';

  if (/[\s:/@,"']/.test(host)) {
    return 'The host must be only a name or an IP address, without a port, quotes or spaces.';
  }

  return explainVariable(host);
}

/** Returns advice if ioredis cannot read the value as a port. */
export function explainPort(port: number | string | undefined): string | undefined {
  if (port === undefined) return undefined;
  const number = Number.parseInt(String(port), 10);
  if (number >= 1 && number <= 65_535) return undefined;
  return explainVariable(String(port)) ?? KUBERNETES_PORT;
}

/** Returns advice if a variable is the likely reason why a URL is invalid. */
export function explainInvalidUrl(url: string): string | undefined {
  if (/^[a-z+]+:\/\/[a-z+]+:\/\//i.test(url)) {
    return 'It has two schemes. If the variable for the host contains a whole URL, use that variable alone.';
  }

  const [address = ''] = url.slice(url.lastIndexOf('@') + 1).split('?');
  if (/:(tcp:\/\/|NaN\b)/.test(address)) return KUBERNETES_PORT;
  return explainVariable(address);
}

function explainVariable(address: string): string | undefined {
  if (/[${]/.test(address)) {
    return 'It contains a variable that was not expanded. In Kubernetes, define NAME before the entry that uses $(NAME).';
  }

  if (address.split(/[:/,]/).some((part) => part === 'undefined' || part === 'null')) {
    return 'It was built from a variable that is not set. Set that variable.';
  }

  return undefined;
}
