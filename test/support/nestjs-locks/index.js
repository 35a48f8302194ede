// A stub of `@nestjs/locks`, which is not on the npm registry yet. It follows that package's documentation, and
// implements only the part that a lock source interacts with.
import { Injectable, Module } from '@nestjs/common';

const METHODS = ['acquire', 'renew', 'release'];

export class LocksStorage {
  /** @type {any} */
  source = undefined;

  registerSource(source) {
    const missing = METHODS.filter((name) => typeof source[name] !== 'function');
    if (missing.length > 0) throw new Error(`${source.constructor.name} lacks ${missing.join(', ')}`);
    this.source = source;
  }

  onApplicationBootstrap() {
    if (!this.source) throw new Error('No lock source is registered.');
  }
}
Injectable()(LocksStorage);

export class LocksModule {
  static forRoot() {
    return { module: LocksModule, providers: [LocksStorage], exports: [LocksStorage] };
  }
}
Module({})(LocksModule);
