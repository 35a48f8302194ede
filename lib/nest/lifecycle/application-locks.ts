import { Injectable, type OnApplicationBootstrap } from '@nestjs/common';
import { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { LockerRegistry } from '../service/locker.registry.js';
import { ShutdownSequence } from './shutdown.sequence.js';

/** The Lockers of the application, and their shutdown. */
@Injectable()
export class ApplicationLocks implements OnApplicationBootstrap {
  readonly lockers = new LockerRegistry();
  readonly shutdown: ShutdownSequence;

  constructor(modules: ModulesContainer) {
    this.shutdown = new ShutdownSequence(new DiscoveryService(modules));
  }

  async onApplicationBootstrap(): Promise<void> {
    await this.lockers.markStarted();
  }
}
