export * from './busy-lost-unavailable.js';
export { ConfigService } from '@nestjs/config';

process.env['MAX_HOLD_MS'] = '30000';
