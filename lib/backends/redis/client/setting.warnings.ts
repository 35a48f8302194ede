import type { RedisOptions } from 'ioredis';
import type { OnWarning } from '../../../core/backend/backend-warnings.js';
import { explainHost, explainPort } from './address.mistakes.js';
import type { RedisTarget } from './redis.target.js';
import { getUrlHosts } from './redis.url.js';
import { toTlsOptions } from './server-name.js';

/** A setting, and the advice for it if it is wrong. */
type Check = readonly [option: string, advice: string | undefined];

/**
 * Names the first setting with which connecting is likely to fail, because that failure looks like an outage. An
 * application starts during an outage, so this only warns. Settings that ioredis ignores are not checked.
 */
export function warnAboutInvalidSetting(target: RedisTarget, onWarning: OnWarning): void {
  const { url, connection } = target as { readonly url?: string; readonly connection?: RedisOptions };
  const options = { ...connection };
  const checks = url === undefined ? checkConnection(options) : checkUrl(url, options);

  for (const [option, advice] of checks) {
    if (advice === undefined) continue;
    onWarning('redis-setting-invalid', `The Redis option \`${option}\` seems to be wrong. ${advice}`);
    return;
  }
}

function checkUrl(url: string, { tls }: RedisOptions): Check[] {
  const hosts = getUrlHosts(url).map((host): Check => ['url', explainHost(host)]);
  const hasTlsScheme = /^\s*rediss/i.test(url);
  return hasTlsScheme ? hosts : [...hosts, checkTls(tls)];
}

function checkConnection(options: RedisOptions): Check[] {
  const { host, port, path, sentinels, tls } = options;
  if (options.Connector) return [];

  if (sentinels) {
    const nodes = sentinels.flatMap((node, index): Check[] => [
      [`connection.sentinels[${String(index)}].host`, explainHost(node.host)],
      // For a Sentinel, ioredis replaces NaN and 0 with the default port.
      [`connection.sentinels[${String(index)}].port`, node.port ? explainPort(node.port) : undefined],
    ]);
    return options.enableTLSForSentinelMode ? [...nodes, checkTls(tls)] : nodes;
  }

  // An address in the TLS options takes precedence.
  if (path || toTlsOptions(tls).host) return [checkTls(tls)];
  return [['connection.host', explainHost(host)], ['connection.port', explainPort(port)], checkTls(tls)];
}

function checkTls(tls: unknown): Check {
  const meansOff = typeof tls === 'string' && /^(false|0|no|off|undefined|null)$/i.test(tls.trim());
  const advice = "It is a string, and even 'false' turns TLS on. Pass {} for TLS, and otherwise undefined.";
  return ['connection.tls', meansOff ? advice : undefined];
}
