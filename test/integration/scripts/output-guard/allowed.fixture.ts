import { Logger } from '@nestjs/common';
import { allowWarnings } from '../../../support/allow-warnings.js';

allowWarnings(/^SOME_CODE allowed/, /WARN \[context\] allowed/, /^allowed/, /never printed/);

it('prints only what is allowed', () => {
  process.emitWarning('allowed warning', { code: 'SOME_CODE' });
  new Logger('context').warn('allowed log');
  console.error('allowed message');
  expect(process.stdout.write('allowed text')).toBe(true);
});
