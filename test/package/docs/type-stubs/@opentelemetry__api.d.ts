interface SpanOptions {
  readonly startTime?: number;
  readonly attributes?: Readonly<Record<string, string>>;
}
export declare const trace: {
  getTracer(name: string): { startSpan(name: string, options: SpanOptions): { end(): void } };
};
