import { memory } from '../../../lib/backends/memory/index.js';
import { DEDICATED_BACKEND_NAMES, DEDICATED_BACKENDS } from '../../support/security/dedicated-backends.js';
import { describeClaimRules } from './claim-rules.js';
import { describeClaimsOnServer } from './server-rules.js';

describe('claims on memory', () => {
  const backend = memory();
  describeClaimRules(() => Promise.resolve(backend));
});

describe.each(DEDICATED_BACKEND_NAMES)('claims on %s', (name) => {
  describeClaimsOnServer(DEDICATED_BACKENDS[name]);
});
