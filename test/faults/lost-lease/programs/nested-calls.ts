// The shapes of nested-calls.md, keys.md, leases.md and decorators.md: a holder calls methods that join its lease.
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Inject, Injectable } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { currentLease, Locked, LockLostError, StaleTokenError } from 'nestjs-locked';
import { defer, lastValueFrom, Observable } from 'rxjs';
import { slowWork, track } from '../run.js';
import { listShapes, Shape, Shapes } from './shape.js';

@Injectable()
class NestedCalls extends Shapes {
  @Inject() private readonly events!: EventEmitter2;

  @Shape('a read in one inner method and a write in another')
  @Locked('item:<id>')
  async inSteps(id: number, name: string) {
    await this.shop.sellInSteps(id, name);
  }

  @Shape('assertHeld() before the step that writes')
  @Locked('item:<id>')
  async withCheck(id: number, name: string) {
    const names = await this.shop.read(id);
    currentLease().assertHeld();
    await slowWork();
    await this.shop.store(id, [...names, name]);
  }

  @Shape('inner methods at different depths of using()')
  inUsing(id: number, name: string) {
    return this.locks.using(`item:${id}`, async () => {
      const names = await this.shop.read(id);
      await slowWork();
      await this.locks.using(`item:${id}`, () => this.shop.store(id, [...names, name]));
    });
  }

  @Shape('a write in a catch block')
  @Locked('item:<id>')
  async inCatch(id: number, name: string) {
    const names = await this.shop.read(id);
    try {
      await slowWork();
      throw new Error('The payment was declined.');
    } catch {
      await this.shop.store(id, [...names, name]);
    }
  }

  @Shape('inner methods in Promise.allSettled()')
  @Locked('item:<id>')
  async inParallel(id: number, name: string) {
    const names = await this.shop.read(id);
    const branches = [this.shop.store(id, [...names, name]), this.shop.store(id, [...names, name, `${name} again`])];
    await Promise.allSettled(branches);
    await Promise.all(branches);
  }

  @Shape('inner methods under several keys')
  @Locked(['order:<id>', 'item:<id>'])
  async underSeveralKeys(id: number, name: string) {
    await this.shop.sellInSteps(id, name);
  }

  @Shape("inner methods under onLost: 'return'")
  @Locked('item:<id>', { onLost: 'return' })
  async returnsWhenLost(id: number, name: string) {
    await this.shop.sellInSteps(id, name);
  }

  @Shape('a retry above the holder')
  async withRetry(id: number, name: string) {
    await this.inSteps(id, name).catch((error: unknown) => {
      if (!(error instanceof LockLostError || error instanceof StaleTokenError)) throw error;
      return this.inSteps(id, name);
    });
  }

  @Shape('a listener under emitAsync()')
  @Locked('item:<id>')
  async publish(id: number, name: string) {
    const names = await this.shop.read(id);
    await slowWork();
    await this.events.emitAsync('sold', id, [...names, name]);
  }

  @OnEvent('sold', { suppressErrors: false })
  async onSold(id: number, names: string[]) {
    await this.shop.store(id, names);
  }

  @Shape('inner methods in an Observable')
  subscribe(id: number, name: string) {
    return lastValueFrom(this.observe(id, name));
  }

  @Locked('item:<id>')
  observe(id: number, name: string): Observable<void> {
    return defer(() => track(this.shop.sellInSteps(id, name)));
  }

  @Shape('inner methods that feed a stream')
  async download(id: number, name: string) {
    await text(await this.stream(id, name));
  }

  @Locked('item:<id>')
  stream(id: number, name: string): Promise<Readable> {
    const stream = new Readable({ read: () => undefined });
    const join = <T>(work: () => Promise<T>) => this.locks.using(`item:${id}`, work);
    const produce = async () => {
      const names = await join(() => this.shop.read(id));
      await slowWork();
      await join(() => this.shop.store(id, [...names, name]));
    };
    track(produce()).then(
      () => stream.push(null),
      (error: unknown) => stream.destroy(error as Error),
    );
    return Promise.resolve(stream);
  }
}

export const NESTED_CALLS = listShapes(NestedCalls, { imports: [EventEmitterModule.forRoot()] });
