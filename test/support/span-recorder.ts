import { context, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { InMemorySpanExporter, type ReadableSpan, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';

/** Registers the real OpenTelemetry SDK globally for one spec file, and records the spans of each test. */
export function recordSpans() {
  const exporter = new InMemorySpanExporter();
  const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
  beforeAll(() => {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
    trace.setGlobalTracerProvider(provider);
  });
  beforeEach(() => exporter.reset());
  afterAll(async () => {
    await provider.shutdown();
    for (const api of [trace, context]) api.disable();
  });

  function getPath({ name, parentSpanContext }: ReadableSpan): string {
    if (!parentSpanContext) return name;
    const parent = exporter.getFinishedSpans().find((span) => span.spanContext().spanId === parentSpanContext.spanId);
    return `${parent ? getPath(parent) : '(not ended)'} > ${name}`;
  }

  return {
    /** Returns each ended span as `grandparent > parent > name`, sorted. */
    paths: (): string[] => exporter.getFinishedSpans().map(getPath).sort(),
    named: (name: string): ReadableSpan[] => exporter.getFinishedSpans().filter((span) => span.name === name),
  };
}

/** Runs `work` in a new active span. */
export function inSpan(name: string, work: () => unknown = () => undefined): Promise<unknown> {
  return trace.getTracer('test').startActiveSpan(name, async (span) => {
    try {
      return await work();
    } finally {
      span.end();
    }
  });
}

/** The paths of a span `parent` that contains one locked call, whose callback has a span `work`. */
export function lockedCallPaths(parent: string, label: string, work = 'work'): string[] {
  const hold = `${parent} > lock hold ${label}`;
  return [parent, hold, `${hold} > ${work}`, `${parent} > lock wait ${label}`];
}
