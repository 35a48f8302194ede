import { Logger } from '@nestjs/common';
import { warn } from '../../core/warnings/warn.js';
import type { WarningId } from '../../core/warnings/warning-catalogue.js';

/** Writes to the NestJS logger. A message with an ID is also a process warning, so that a test can find it. */
export function logWarning(message: string, id?: WarningId): void {
  new Logger('nestjs-locked').warn(message);
  if (id) warn(id, message);
}
