import { MetadataScanner } from '@nestjs/core';

/** Metadata keys of Nest's decorators. They are not public API, and are copied because their packages may not be installed. */
const HTTP_PATH = 'path';
const HTTP_METHOD = 'method';
const HTTP_EVENTS = '__sse__';
const RPC_HANDLER = 'microservices:handler_type';
const GATEWAY = 'websockets:is_gateway';
const GRAPHQL_RESOLVER = 'graphql:resolver_type';
const GRAPHQL_FIELD = 'graphql:resolve_property';
const GRAPHQL_REFERENCE = 'graphql:resolve_reference';

/** On methods that Nest, or a package of it, calls past all interceptors: what they are called. */
const UNINTERCEPTED_METHODS = new Map([
  ['SCHEDULER_TYPE', 'scheduled'],
  ['EVENT_LISTENER_METADATA', 'an @OnEvent listener'],
  [GRAPHQL_REFERENCE, 'a GraphQL reference resolver'],
  ['bullmq:worker_events_metadata', 'an @OnWorkerEvent listener'],
  ['bullmq:queue_events_metadata', 'an @OnQueueEvent listener'],
  ['bull:module_queue_process', 'a @Process method'],
  ['bull:module_on_queue_event', 'a listener of a queue'],
]);
/** On classes with one handler, which has no decorator of its own: its name, and what it is called. */
const UNINTERCEPTED_CLASSES: readonly (readonly [key: string, handler: string, kind: string])[] = [
  ['bullmq:processor_metadata', 'process', 'the @Processor of a queue'],
  ['__commandHandler__', 'execute', 'a @CommandHandler'],
  ['__queryHandler__', 'execute', 'a @QueryHandler'],
  ['__eventsHandler', 'handle', 'an @EventsHandler'],
];

const MESSAGE_HANDLER = 1;
const GRAPHQL_REPLIES = new Set<unknown>(['Query', 'Mutation']);

/** What a handler is called whose caller waits for a reply; `undefined` for events, schedules and plain methods. */
export function describeRequestHandler(method: object): string | undefined {
  const has = (key: string) => Reflect.hasMetadata(key, method);
  const value = (key: string): unknown => Reflect.getMetadata(key, method);
  if (has(HTTP_PATH) && has(HTTP_METHOD)) return 'an HTTP route';
  if (value(RPC_HANDLER) === MESSAGE_HANDLER) return 'a @MessagePattern handler';
  if (GRAPHQL_REPLIES.has(value(GRAPHQL_RESOLVER))) return 'a GraphQL query or mutation';
  return undefined;
}

/** What a method of a class is called that Nest calls past all interceptors. */
export function describeUninterceptedMethod(
  method: object,
  property: string | symbol,
  type: object,
): string | undefined {
  const has = (key: string) => Reflect.hasMetadata(key, method);
  if (has(GRAPHQL_FIELD) && !has(GRAPHQL_RESOLVER)) return 'a GraphQL field resolver';
  for (const [key, kind] of UNINTERCEPTED_METHODS) if (has(key)) return kind;
  return UNINTERCEPTED_CLASSES.find(([key, handler]) => handler === property && Reflect.hasMetadata(key, type))?.[2];
}

/** Whether an application may have it called through interceptors: the option `fieldResolverEnhancers` of its GraphQL module. */
export function isGraphqlField(method: object): boolean {
  return [GRAPHQL_FIELD, GRAPHQL_REFERENCE].some((key) => Reflect.hasMetadata(key, method));
}

/** Whether it sends events to its client until that leaves. */
export function isSseHandler(method: object): boolean {
  return Reflect.hasMetadata(HTTP_EVENTS, method);
}

/** Whether it is a gateway, or a controller with handlers of messages or events. */
export function hasMessageHandlers(type: unknown): type is object {
  // A factory may be an arrow function.
  const prototype = typeof type === 'function' ? (type.prototype as Record<string, object> | undefined) : undefined;
  if (!prototype) return false;
  if (Reflect.hasMetadata(GATEWAY, type as object)) return true;
  const names = new MetadataScanner().getAllMethodNames(prototype);
  return names.some((name) => Reflect.hasMetadata(RPC_HANDLER, prototype[name] ?? {}));
}
