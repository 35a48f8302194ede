import type { Readable } from 'node:stream';
import { StreamableFile } from '@nestjs/common';
import { isObservable, type Observable } from 'rxjs';

/** Nothing has a property of this name but auto-mocks, which have whatever they are asked for. */
const UNHEARD_OF = 'nestjs-locked:unheard-of';

export function isObservableResult(result: unknown): result is Observable<unknown> {
  return isObservable(result) && !isAutoMock(result);
}

/** The stream that a result is, or has. */
export function getStream(result: unknown): Readable | undefined {
  if (result instanceof StreamableFile) return result.getStream();
  const stream = result as Partial<Readable> | null | undefined;
  if (typeof stream !== 'object' || stream === null) return undefined;
  const isStream = typeof stream.pipe === 'function' && typeof stream.read === 'function' && !isAutoMock(stream);
  return isStream ? (stream as Readable) : undefined;
}

/** Whether NestJS reads it when its handler has returned it: an async iterable, or a Response of the web. */
export function isStreamedByNest(result: unknown): boolean {
  if (typeof result !== 'object' || result === null || isAutoMock(result)) return false;
  const { [Symbol.asyncIterator]: iterate, then } = result as Partial<AsyncIterable<unknown> & Promise<unknown>>;
  if (Object.prototype.toString.call(result) === '[object Response]') return true;
  return typeof iterate === 'function' && typeof then !== 'function';
}

export function isAsyncGenerator(result: unknown): result is AsyncGenerator {
  return Object.prototype.toString.call(result) === '[object AsyncGenerator]';
}

function isAutoMock(result: object): boolean {
  return Reflect.get(result, UNHEARD_OF) !== undefined;
}
