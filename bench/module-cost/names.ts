import { NESTJS_LOCKED } from '../support/subject.js';

/** The cases without and with `LockModule`, for each kind of application. */
export const PLAIN = { baseline: 'NestJS alone', subject: NESTJS_LOCKED };
export const INTERCEPTED = { baseline: 'NestJS with an interceptor', subject: `${NESTJS_LOCKED} with an interceptor` };

export const COST_METRICS = { cpu: 'CPU µs/request', importTime: 'import ms', modules: 'modules' };
