import { EventEmitter } from 'node:events';
import { Logger } from '@nestjs/common';
import { allowWarnings } from '../../../support/allow-warnings.js';

allowWarnings(/^OTHER_CODE /);

console.info('while loading');
afterAll(() => process.emitWarning('after the tests'));

it('prints in every way', () => {
  process.emitWarning('a process warning', { code: 'SOME_CODE' });
  new Logger('context').warn('a logged warning');
  new Logger('context').error('a logged error');
  console.log('a %s message', 'console');
  const emitter = new EventEmitter().setMaxListeners(1);
  emitter.on('event', () => undefined).on('event', () => undefined);
  expect(emitter.listenerCount('event')).toBe(2);
});
