interface Result {
  readonly locks: { readonly status: 'up' | 'down' };
}
export declare function HealthCheck(): MethodDecorator;
export declare class HealthCheckService {
  check(indicators: (() => Promise<Result>)[]): Promise<unknown>;
}
export declare class HealthIndicatorService {
  check(key: string): { up(): Result; down(): Result };
}
