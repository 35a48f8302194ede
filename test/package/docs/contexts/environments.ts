import { Test } from '@nestjs/testing';

export * from './busy-lost-unavailable.js';
export { ConfigService } from '@nestjs/config';
export { HttpAdapterHost } from '@nestjs/core';

export const app = (await Test.createTestingModule({}).compile()).createNestApplication();

process.env['MAX_HOLD_MS'] = '30000';
