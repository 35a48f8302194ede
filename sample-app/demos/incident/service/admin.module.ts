import { Module } from '@nestjs/common';
import { LockDashboardModule } from 'nestjs-locked/dashboard';
import { LocksModule } from '../../harness/locks.module.js';
import { AdminGuard } from './admin.guard.js';

/** Serves the lock dashboard at `/locks`. It shows the locks of all processes that use the same backend. */
@Module({ imports: [LocksModule, LockDashboardModule.forRoot({ guards: [AdminGuard], allowRevoke: true })] })
export class AdminModule {}
