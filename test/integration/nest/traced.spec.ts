/* The same specs again, in an application whose providers are handed out behind Proxies. */
import { bootUnder } from './support.js';
import { tracing } from './tracing.js';

const WIRING = [
  ...['scopes', 'keys', 'transaction', 'reentry', 'use-lock', 'timeouts'],
  ...['errors', 'graphql', 'hybrid', 'schedule', 'oversell', 'cron-fleet'],
];

bootUnder(tracing);
for (const name of WIRING) await import(`./${name}.spec.js`);
