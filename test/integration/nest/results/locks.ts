// The ways to put a method's body under a lock. Each returns the handler that a caller invokes.
import type { INestApplicationContext, Type } from '@nestjs/common';
import { Locked, LockService, UseLock } from 'nestjs-locked';
import { type Account, ALREADY_PAID } from './account.js';
import { defineClass, type MethodDefinition } from './define-class.js';
import type { HttpResponse, Result } from './results.js';

export const HANDLER_KEY = 'handler';
/** The key of a lock inside the handler. With the handler's key, it would join the lease of a job. */
export const INNER_KEY = 'inner';

export type LockName = '@Locked on a service' | '@Locked on a handler' | '@UseLock' | 'using()' | 'once()';

export interface Program {
  readonly result: Result;
  readonly account: Account;
  /** Unique to the cell, because the library warns about a method only once in a process. */
  readonly serviceName: string;
  /** Whether the handler is a job with `once: 'tick'`. */
  readonly isJob: boolean;
  getApp(): INestApplicationContext;
}

export interface Handler extends MethodDefinition {
  readonly providers?: Type[];
}

export interface Lock {
  readonly name: LockName;
  readonly isOnHandler: boolean;
  createHandler(program: Program): Handler;
}

const run = ({ result, account }: Program, response: unknown): unknown =>
  result.create(account.check(), response as HttpResponse);

const decorateBody = (program: Program, decorator: MethodDecorator): MethodDefinition => ({
  form: program.result.form,
  decorators: [decorator],
  body: (response) => run(program, response),
});

/** The callbacks of all cells have the same source code, so only this option tells them apart. */
const nameCallback = ({ serviceName }: Program) => ({ method: `${serviceName}.pay` });

/** The types of `@Locked` check a method's signature, which is only known at run time here. */
const lockMethod = (key: string, isJob = false): MethodDecorator =>
  (isJob ? Locked(key, { once: 'tick' }) : Locked(key)) as unknown as MethodDecorator;

/** A handler around another lock has no lock of its own, unless it is a job. */
const getOuterDecorators = ({ isJob }: Program): MethodDecorator[] => (isJob ? [lockMethod(HANDLER_KEY, true)] : []);

export const LOCKS: readonly Lock[] = [
  {
    name: '@Locked on a service',
    isOnHandler: false,
    createHandler(program) {
      const service = defineClass(program.serviceName, decorateBody(program, lockMethod(INNER_KEY)));
      return {
        form: 'undeclared',
        decorators: getOuterDecorators(program),
        body: (response) => program.getApp().get(service).pay(response),
        providers: [service],
      };
    },
  },
  {
    name: '@Locked on a handler',
    isOnHandler: true,
    createHandler: (program) => decorateBody(program, lockMethod(HANDLER_KEY, program.isJob)),
  },
  {
    name: '@UseLock',
    isOnHandler: true,
    createHandler: (program) =>
      decorateBody(
        program,
        UseLock(() => HANDLER_KEY),
      ),
  },
  {
    name: 'using()',
    isOnHandler: false,
    createHandler: (program) => ({
      form: 'async',
      decorators: getOuterDecorators(program),
      body(response) {
        const locks = program.getApp().get(LockService);
        return locks.using(INNER_KEY, nameCallback(program), () => run(program, response));
      },
    }),
  },
  {
    name: 'once()',
    isOnHandler: false,
    createHandler: (program) => ({
      form: 'async',
      decorators: getOuterDecorators(program),
      async body(response) {
        const locks = program.getApp().get(LockService);
        const progress = { hasRun: false };
        const value = await locks.once(INNER_KEY, nameCallback(program), () => {
          progress.hasRun = true;
          return run(program, response);
        });
        return progress.hasRun ? value : program.result.create(ALREADY_PAID, response as HttpResponse);
      },
    }),
  },
];
