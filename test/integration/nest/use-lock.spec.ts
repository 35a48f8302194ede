import { OnWorkerEvent, Processor, WorkerHost } from '@nestjs/bullmq';
import { Controller, Get, Injectable, Sse } from '@nestjs/common';
import { EventsHandler } from '@nestjs/cqrs';
import { OnEvent } from '@nestjs/event-emitter';
import { ResolveField, ResolveReference, Resolver } from '@nestjs/graphql';
import { Cron } from '@nestjs/schedule';
import { EMPTY, type Observable } from 'rxjs';
import { LockUsageError, UseLock } from 'nestjs-locked';
import { boot, wrapMethod } from '../../support/nest/application.js';

class Scheduled {
  @Cron('0 0 1 1 *')
  @UseLock(() => 'a')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

class OnEventListener {
  @UseLock(() => 'a')
  @OnEvent('a')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

@Resolver('A')
class FieldResolver {
  @UseLock(() => 'a')
  @ResolveField()
  work(): string {
    throw new Error('It ran unlocked.');
  }
}

class Plain {
  @UseLock(() => 'a')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

@UseLock(() => 'a')
class ScheduledByClass {
  @Cron('0 0 1 1 *')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

@Controller()
class Replaced {
  @Get()
  @wrapMethod
  @UseLock(() => 'a')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

@Resolver('A')
class ReferenceResolver {
  @UseLock(() => 'a')
  @ResolveReference()
  work(): string {
    throw new Error('It ran unlocked.');
  }
}

class WorkerEventListener {
  @UseLock(() => 'a')
  @OnWorkerEvent('completed')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

@UseLock(() => 'a')
@Processor('jobs')
class QueueProcessor extends WorkerHost {
  override process(): Promise<void> {
    throw new Error('It ran unlocked.');
  }
}

@Controller()
class AsyncSse {
  @Sse()
  @UseLock(() => 'a')
  async work(): Promise<Observable<MessageEvent>> {
    return Promise.resolve(EMPTY);
  }
}

/** NestJS calls the `handle` method of an @EventsHandler without interceptors, but `work` is an ordinary route. */
@EventsHandler()
@Controller()
class MixedHandlers {
  @Get()
  @UseLock(() => 'a')
  work(): string {
    return 'locked';
  }
}

describe('@UseLock at startup', () => {
  it('accepts a route in a class that also has handlers without interceptors', async () => {
    const booting = boot({ controllers: [MixedHandlers] });
    await expect(booting).resolves.toBeDefined();
    await (await booting).close();
  });
});

describe('@UseLock on a method that would run unlocked', () => {
  it.each([
    [Scheduled, /it is a scheduled method, which is called without interceptors. Use @Locked/],
    [OnEventListener, /it is an @OnEvent listener/],
    [FieldResolver, /it is a GraphQL field resolver/],
    [Plain, /it is not a route, message handler or resolver/],
    [ScheduledByClass, /it is a scheduled method/],
    [ReferenceResolver, /it is a GraphQL reference resolver/],
    [WorkerEventListener, /it is an @OnWorkerEvent listener/],
    [QueueProcessor, /it is the @Processor of a queue/],
    [AsyncSse, /it is an @Sse handler that returns a Promise. Use @Locked/],
    [Replaced, /a decorator above it has replaced the method/],
  ])('is rejected at startup: %p', async (type, message) => {
    Injectable()(type);
    const booted = boot({ providers: [type] });
    await expect(booted).rejects.toThrow(LockUsageError);
    await expect(booted).rejects.toThrow(message);
  });
});
