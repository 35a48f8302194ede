// The performance page finds the saved results by these names.
import { NESTJS_LOCKED } from '../support/subject.js';

export const RAW = 'raw SET NX PX';
export const VERROU = 'Verrou';
export const UNAWAITED = `${NESTJS_LOCKED}, awaitRelease: false`;

export type Library = typeof RAW | typeof VERROU | typeof NESTJS_LOCKED | typeof UNAWAITED;
