interface Options<L extends string> {
  readonly name: string;
  readonly help: string;
  readonly labelNames: L[];
}
export declare class Counter<L extends string> {
  constructor(options: Options<L>);
  inc(labels: Record<L, string>): void;
}
export declare class Histogram<L extends string> {
  constructor(options: Options<L>);
  observe(labels: Record<L, string>, value: number): void;
}
