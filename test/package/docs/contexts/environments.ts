import { LockModule } from 'nestjs-locked';

export * from './busy-lost-unavailable.js';
export { ConfigService } from '@nestjs/config';

export const shipOrder = (_id: number): Promise<void> => Promise.resolve();
export const cancelOrder = (_id: number): Promise<void> => Promise.resolve();

/** The imports of the test module in which a snippet's methods run. */
export const imports = [LockModule.forRoot({ backend: 'memory:', presets: { report: { maxHold: '30s' } } })];
