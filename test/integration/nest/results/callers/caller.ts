import type { INestApplicationContext, ModuleMetadata, Type } from '@nestjs/common';
import type { Payer } from '../define-class.js';
import type { LockName } from '../locks.js';
import type { Result, ResultKind } from '../results.js';

/** The results that NestJS sends over every transport. A method with a listener returns a plain value. */
export const COMMON_KINDS: readonly ResultKind[] = ['Promise', 'Observable', 'Observable of Promises', 'listener'];

/** An application that serves the handler of one cell. */
export interface Session {
  readonly app: INestApplicationContext;
  /** Resolves to the text of the reply. Rejects if the caller receives an error. */
  call(): Promise<string>;
  close(): Promise<void>;
}

/** The code or the transport that invokes the handler, and receives its result. */
export interface Caller {
  readonly name: string;
  /** How it treats a result. A listener and a job drop it. */
  readonly role: 'HTTP client' | 'reader' | 'late subscriber' | 'listener' | 'job';
  /** The results that it can receive. */
  readonly kinds: readonly ResultKind[];
  /** Default: all. */
  readonly locks?: readonly LockName[];
  getDecorators(result: Result): MethodDecorator[];
  /** @param metadata imports LockModule, and has the providers that the handler needs */
  start(
    handler: Type<Payer>,
    metadata: Required<Pick<ModuleMetadata, 'imports' | 'providers'>>,
    result: Result,
  ): Promise<Session>;
}
