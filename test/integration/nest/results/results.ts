// The ways in which a method can finish. Each charges the account as late as its result allows.
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { ReadableStream } from 'node:stream/web';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { StreamableFile } from '@nestjs/common';
import { defer, map, type Observable, timer } from 'rxjs';
import type { Payment, Receipt } from './account.js';
import type { MethodForm } from './define-class.js';

export type ResultKind =
  | 'Promise'
  | 'Observable'
  | 'Node stream'
  | 'StreamableFile'
  | 'web stream'
  | 'generator'
  | 'async generator'
  | 'array of Promises'
  | 'Observable of Promises'
  | 'stream in an object'
  | 'listener'
  | 'pipeline(res)'
  | 'pipe(res)'
  | 'sendFile()';

interface ExpressResponse extends ServerResponse {
  sendFile(path: string, options: { dotfiles: 'allow' }): void;
}

/** The `@Res()` parameter of Express or Fastify. */
export type HttpResponse = ExpressResponse | { readonly raw: ServerResponse };

export interface Result {
  readonly name: string;
  readonly kind: ResultKind;
  readonly form: MethodForm;
  /** The rest of the method, after its check. It receives a response only if {@link usesResponse} is true. */
  create(payment: Payment, response: HttpResponse): unknown;
}

export const usesResponse = ({ kind }: Result): boolean => ['pipeline(res)', 'pipe(res)', 'sendFile()'].includes(kind);

const getRaw = (response: HttpResponse): ServerResponse => ('raw' in response ? response.raw : response);

const toObservable = (payment: Payment): Observable<Receipt> => defer(() => payment.charge());

/** Like a method that awaits a query first, it returns in a later turn of the event loop than it was called. */
const resolveToObservable = (payment: Payment): Promise<Observable<Receipt>> =>
  sleep(1).then(() => toObservable(payment));

async function* generateText(payment: Payment): AsyncGenerator<string> {
  yield (await payment.charge()).data;
}

function* generateCharges(payment: Payment): Generator<Promise<Receipt>> {
  yield payment.charge();
}

const toNodeStream = (payment: Payment): Readable => Readable.from(generateText(payment), { objectMode: false });

function toWebStream(payment: Payment): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async pull(controller) {
      controller.enqueue(Buffer.from(await text(generateText(payment))));
      controller.close();
    },
  });
}

function chargeInListener(payment: Payment): Receipt {
  const upload = new EventEmitter();
  payment.chargeOn(upload, 'end');
  setTimeout(() => upload.emit('end'), 1);
  return { data: 'accepted' };
}

function sendFile(payment: Payment, response: HttpResponse): void {
  if ('raw' in response) throw new Error('Only Express has sendFile().');
  payment.chargeOn(response, 'finish');
  // The repository may be inside a hidden folder.
  response.sendFile(fileURLToPath(import.meta.url), { dotfiles: 'allow' });
}

export const RESULTS: readonly Result[] = [
  { name: 'a Promise', kind: 'Promise', form: 'async', create: (payment) => payment.charge() },
  { name: 'an undeclared Promise', kind: 'Promise', form: 'undeclared', create: (payment) => payment.charge() },
  { name: 'a declared Observable', kind: 'Observable', form: 'declares Observable', create: toObservable },
  { name: 'an Observable from an async method', kind: 'Observable', form: 'async', create: resolveToObservable },
  { name: 'an undeclared Observable', kind: 'Observable', form: 'undeclared', create: toObservable },
  {
    name: 'an undeclared Promise of an Observable',
    kind: 'Observable',
    form: 'undeclared',
    create: resolveToObservable,
  },
  { name: 'a Node stream', kind: 'Node stream', form: 'async', create: toNodeStream },
  {
    name: 'a StreamableFile',
    kind: 'StreamableFile',
    form: 'async',
    create: (payment) => new StreamableFile(toNodeStream(payment)),
  },
  { name: 'a web stream', kind: 'web stream', form: 'async', create: toWebStream },
  { name: 'a generator', kind: 'generator', form: 'async', create: generateCharges },
  { name: 'an async generator', kind: 'async generator', form: 'async', create: generateText },
  { name: 'an array of Promises', kind: 'array of Promises', form: 'async', create: (payment) => [payment.charge()] },
  {
    name: 'an Observable of Promises',
    kind: 'Observable of Promises',
    form: 'declares Observable',
    create: (payment) => timer(1).pipe(map(() => payment.charge())),
  },
  {
    name: 'a stream inside an object',
    kind: 'stream in an object',
    form: 'async',
    create: (payment) => ({ file: toNodeStream(payment) }),
  },
  { name: 'a listener', kind: 'listener', form: 'async', create: chargeInListener },
  {
    name: 'an awaited pipeline(stream, res)',
    kind: 'pipeline(res)',
    form: 'async',
    create: (payment, response) => pipeline(toNodeStream(payment), getRaw(response)),
  },
  {
    name: 'pipe(res)',
    kind: 'pipe(res)',
    form: 'async',
    create: (payment, response) => void toNodeStream(payment).pipe(getRaw(response)),
  },
  { name: 'sendFile()', kind: 'sendFile()', form: 'async', create: sendFile },
];
