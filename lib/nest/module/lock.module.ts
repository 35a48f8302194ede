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
 * `forRootAsync` also accepts `useClass` and `useExisting`. See {@link LockOptionsFactory}.
 *
 * The module closes its backends when the application shuts down. If a backend uses a connection from another module,
 * list that module in the `imports` of `forRootAsync`, so that the connection closes after the locks are released.
 *
 * @throws LockOptionsError at startup, if an option is missing or invalid
 */
@Module({})
export class LockModule extends ConfigurableModuleClass {}
