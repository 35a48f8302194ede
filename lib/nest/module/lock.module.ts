import { Module } from '@nestjs/common';
import { ConfigurableModuleClass } from './lock.module-definition.js';

/**
 * Provides {@link LockService} and enables `@Locked`, `@UseLock` and `@Leader`. Import it once, in the root module. It
 * is global unless `isGlobal` is `false`.
 *
 * ```ts
 * LockModule.forRoot({ backend: 'redis://localhost:6379' });
 *
 * LockModule.forRootAsync({
 *   imports: [ConfigModule],
 *   inject: [ConfigService],
 *   useFactory: (config: ConfigService) => ({ backend: config.getOrThrow<string>('LOCK_URL') }),
 * });
 * ```
 *
 * `forRootAsync` also accepts `useClass` and `useExisting`. See {@link LockOptionsFactory}. Inject only singletons: a
 * request-scoped dependency fails the startup. Put a tenant in the key instead.
 * A provider that the options depend on, even indirectly, must not use `@Locked`, `@Leader` or {@link LockService}.
 *
 * Two imports share their Locker only if they have the same options, and the same URL or backend object. Otherwise a nested
 * call with the same key waits for the outer call. For example, two calls of `redis({ url })` create two objects, and cause
 * no warning. Imports that share a Locker may differ in their `presets`, but one name with two values fails the startup.
 *
 * The module closes its backends when the application shuts down. If a backend uses a connection from another module,
 * list that module in the `imports` of `forRootAsync`, so that the connection closes after the locks are released.
 * For the module of your own MongoDB or Cassandra client:
 *
 * - It must not import other modules, except global ones.
 * - If it is global itself, as `MongooseModule.forRoot()` is, import it before `LockModule` in the root module.
 * - It cannot take locks in `onApplicationShutdown()`, because it shuts down after `LockModule`. Neither can the other
 *   `imports` of `forRootAsync`, or the modules that they inject from.
 * - A global module, or one that it injects from, can shut down after `LockModule`. Take its last locks in
 *   `beforeApplicationShutdown()`.
 *
 * @throws LockOptionsError at startup, if an option is missing or invalid
 */
@Module({})
export class LockModule extends ConfigurableModuleClass {}
