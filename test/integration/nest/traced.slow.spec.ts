/* Repeats other specs in applications whose providers are wrapped in Proxies. */
import { useInstrument } from '../../support/nest/application.js';
import { tracing } from './tracing.js';

const SPECS = [
  ...['scopes', 'keys', '../fencing/clients/typeorm/locked-method', 'reentrancy', 'use-lock', 'timeouts'],
  ...['errors', 'graphql', 'hybrid', 'schedule', 'oversell', 'cron-fleet.slow', 'forward-ref'],
];

useInstrument(tracing);
for (const name of SPECS) await import(`./${name}.spec.js`);
