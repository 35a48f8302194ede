import { OnWorkerEvent, Processor, WorkerHost } from '@nestjs/bullmq';
import { Controller, Get, Injectable, Sse, UseInterceptors } from '@nestjs/common';
import { OnEvent } from '@nestjs/event-emitter';
import { ResolveField, ResolveReference, Resolver } from '@nestjs/graphql';
import { Cron } from '@nestjs/schedule';
import { EMPTY, type Observable } from 'rxjs';
import { LockInterceptor, LockUsageError, UseLock } from 'nestjs-locked';
import { boot, foreign } from './support.js';

class Scheduled {
  @Cron('0 0 1 1 *')
  @UseLock(() => 'a')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

class Listens {
  @UseLock(() => 'a')
  @OnEvent('a')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

@Resolver('A')
class Field {
  @UseLock(() => 'a')
  @ResolveField()
  work(): string {
    throw new Error('It ran unlocked.');
  }
}

class Plain {
  @UseInterceptors(LockInterceptor)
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
  @foreign
  @UseLock(() => 'a')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

@Resolver('A')
class Reference {
  @UseLock(() => 'a')
  @ResolveReference()
  work(): string {
    throw new Error('It ran unlocked.');
  }
}

class Hears {
  @UseLock(() => 'a')
  @OnWorkerEvent('completed')
  work(): void {
    throw new Error('It ran unlocked.');
  }
}

@UseLock(() => 'a')
@Processor('jobs')
class Jobs extends WorkerHost {
  override process(): Promise<void> {
    throw new Error('It ran unlocked.');
  }
}

@Controller()
class Events {
  @Sse()
  @UseLock(() => 'a')
  async work(): Promise<Observable<MessageEvent>> {
    return Promise.resolve(EMPTY);
  }
}

/** Its own handler is called without interceptors, and the other one is not. */
@EventsHandler()
@Controller()
class Both {
  @Get()
  @UseLock(() => 'a')
  work(): string {
    return 'locked';
  }
}

/** As the decorator of `@nestjs/cqrs` does. */
function EventsHandler(): ClassDecorator {
  return (target) => {
    Reflect.defineMetadata('__eventsHandler', [], target);
  };
}

describe('@UseLock takes', () => {
  it('a handler of a class that has others without interceptors', async () => {
    const booting = boot({ controllers: [Both] });
    await expect(booting).resolves.toBeDefined();
    await (await booting).close();
  });
});

describe('@UseLock refuses at boot what would run unlocked', () => {
  it.each([
    [Scheduled, /it is scheduled, which is called without interceptors. Use @Locked/],
    [Listens, /it is an @OnEvent listener/],
    [Field, /it is a GraphQL field resolver/],
    [Plain, /it is no handler/],
    [ScheduledByClass, /it is scheduled/],
    [Reference, /it is a GraphQL reference resolver/],
    [Hears, /it is an @OnWorkerEvent listener/],
    [Jobs, /it is the @Processor of a queue/],
    [Events, /it is an @Sse handler that returns a Promise. Use @Locked/],
    [Replaced, /a decorator above it has put another function in its place/],
  ])('%p', async (type, message) => {
    Injectable()(type);
    const booted = boot({ providers: [type] });
    await expect(booted).rejects.toThrow(LockUsageError);
    await expect(booted).rejects.toThrow(message);
  });
});
