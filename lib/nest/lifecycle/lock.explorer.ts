import { Injectable, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import type { Locker } from '../../core/locker.js';
import { LockOptionsError, LockUsageError } from '../../core/contract/errors.js';
import {
  isSseHandler,
  isGraphqlField,
  describeRequestHandler,
  hasMessageHandlers,
  describeUninterceptedMethod,
} from '../decorators/handler.kind.js';
import { bindLockService, getBoundLockService } from '../invocation/lock.binding.js';
import {
  getHandlerLock,
  isPlainMethod,
  type LockedMember,
  getLockedMethods,
  findUnlockedOverrides,
} from '../decorators/lock.metadata.js';
import { StartupWarnings } from './startup.warnings.js';
import { addFallbackErrorHandling } from '../invocation/error-handling.js';
import { returnsPromise } from '../results/declared-result.js';
import { DEFAULT_BACKEND } from '../module/default-backend.js';
import { getLocker, LockService, getTransactionRunner } from '../module/lock.service.js';
import { TypeOrmTransactionRunner } from '../module/lock.transactions.js';

/** Token of the options of GraphQLModule. */
const GRAPHQL_OPTIONS = 'GqlModuleOptions';

/**
 * Looks once, at boot, at everything that is locked: gives the locks to instances that Nest did not make itself
 * (`useFactory`, `useValue`), refuses what could only fail later, and has errors told where messages are handled.
 */
@Injectable()
export class LockExplorer implements OnModuleInit {
  constructor(
    private readonly discovery: DiscoveryService,
    private readonly locks: LockService,
    private readonly transactions: TypeOrmTransactionRunner,
  ) {
    // Now: when modules are initialised, NestJS has read the filters of gateways and message handlers already.
    for (const { metatype } of this.#all()) if (hasMessageHandlers(metatype)) addFallbackErrorHandling(metatype);
  }

  /** @throws LockOptionsError, LockUsageError naming the method */
  async onModuleInit(): Promise<void> {
    const all = this.#all();
    // With several stores of the same name in one application it is not ours to say which of them was meant.
    const services = all.filter(({ token }) => token === LockService);
    const alone = new Set(services.map(({ instance }) => defaultLockerOf(instance))).size === 1;
    const graphql: unknown = all.find(({ token }) => token === GRAPHQL_OPTIONS)?.instance;
    const warnings = new StartupWarnings();
    this.transactions.detector.discover(all.map(({ instance }): unknown => instance));
    for (const { instance } of all) {
      const made: unknown = instance;
      if (typeof made !== 'object' || made === null) continue;
      const prototype: unknown = Object.getPrototypeOf(made);
      for (const member of getLockedMethods(prototype)) {
        if (alone) this.#bind(made, member);
        const locks = getBoundLockService(made);
        const locker = getLocker(locks, member.rule.backendName, member.name);
        if (locker) {
          checkMode(member, locker);
          warnings.checkMinHold(member, locker);
        }
        if (!locker && locks !== undefined) warnings.addReplacedService(member, locks);
        await check(member, locks, { prototype: prototype as object, interceptsFields: interceptsFields(graphql) });
      }
      for (const name of findUnlockedOverrides(prototype)) warnings.addUnlockedOverride(name);
    }
    warnings.log();
  }

  #all(): ReturnType<DiscoveryService['getProviders']> {
    return [...this.discovery.getProviders(), ...this.discovery.getControllers()];
  }

  #bind(instance: object, { name }: LockedMember): void {
    const locks = getBoundLockService(instance);
    const locker = defaultLockerOf(locks);
    if (locks !== undefined && locker === defaultLockerOf(this.locks)) return;
    // Made once and given to one application after another, as tests do.
    const isFree = locks === undefined || locker?.isClosed;
    if (isFree !== true) throw new LockUsageError(whyNot(name, 'has locks of another application that still runs'));
    if (!Object.isExtensible(instance)) throw new LockUsageError(whyNot(name, 'is frozen'));
    bindLockService(instance, this.locks);
  }
}

/** By which it is seen whether two LockServices mean the same locks; `undefined` for what is none of ours. */
function defaultLockerOf(locks: unknown): Locker | undefined {
  return getLocker(locks, DEFAULT_BACKEND, 'LockService');
}

function whyNot(name: string, fault: string): string {
  return `${name} is @Locked, but its instance, which NestJS did not make itself, ${fault}. Provide it with useClass.`;
}

/** @throws LockOptionsError where the store cannot do what the method asks for */
function checkMode({ name, rule }: LockedMember, { backend }: Locker): void {
  if (rule.mode === 'exclusive' || backend.shares === true) return;
  const message = `of ${name} needs a store that several can share a key of, and '${backend.name}' is none.`;
  throw new LockOptionsError('mode', message);
}

/** Where a method stands. */
interface Surroundings {
  readonly prototype: object;
  /** Whether GraphQL calls the resolvers of fields through interceptors. */
  readonly interceptsFields: boolean;
}

function interceptsFields(graphql: unknown): boolean {
  const { fieldResolverEnhancers } = Object(graphql) as { readonly fieldResolverEnhancers?: readonly unknown[] };
  return fieldResolverEnhancers?.includes('interceptors') === true;
}

async function check(member: LockedMember, locks: unknown, surroundings: Surroundings): Promise<void> {
  const { name, method, rule } = member;
  if (rule.dataSource !== undefined) await getTransactionRunner(locks)?.checkDataSource(rule.dataSource, name);
  if (rule.decorator === '@UseLock') checkHandler(member, surroundings);
  const kind = rule.skipsWhenBusy ? describeRequestHandler(method) : undefined;
  if (kind === undefined) return;
  throw new LockOptionsError(
    'onBusy',
    `of ${name} must not be 'skip': it is ${kind}, and its caller would take the empty reply for a result. ` +
      'Let it throw, or give a function that returns a reply.',
  );
}

/** `@UseLock` locks what Nest calls through interceptors: anything else would run unlocked. */
function checkHandler(
  { name, property, method, rule, isClassLevel: ofClass }: LockedMember,
  { prototype, interceptsFields: mayBeField }: Surroundings,
): void {
  const kind =
    mayBeField && isGraphqlField(method)
      ? undefined
      : describeUninterceptedMethod(method, property, prototype.constructor);
  const refuse = (fault: string) => new LockUsageError(`@UseLock does not work on ${name}: ${fault}`);
  if (kind !== undefined) throw refuse(`it is ${kind}, which is called without interceptors. Use @Locked.`);
  // What it awaits would go on without the lock when its client leaves, and begin once more when that comes back.
  if (isSseHandler(method) && returnsPromise(prototype, property, method))
    throw refuse('it is an @Sse handler that returns a Promise. Use @Locked.');
  if (ofClass) return;
  if (getHandlerLock(method)?.rule !== rule) {
    throw refuse('a decorator above it has put another function in its place. Put @UseLock above that.');
  }
  if (isPlainMethod(method)) throw refuse('it is no handler. Use @Locked.');
}
