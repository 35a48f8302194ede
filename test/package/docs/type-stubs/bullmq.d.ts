// oxlint-disable-next-line typescript/no-explicit-any -- matches the declaration in BullMQ
export declare class Job<T = any> {
  data: T;
  token?: string;
  moveToDelayed(timestamp: number, token?: string): Promise<void>;
}
