// oxlint-disable-next-line typescript/no-explicit-any -- matches the declaration in BullMQ
export declare class Job<T = any> {
  data: T;
  token?: string;
  moveToDelayed(timestamp: number, token?: string): Promise<void>;
  moveToCompleted(returnValue: unknown, token: string, fetchNext?: boolean): Promise<unknown>;
  updateData(data: T): Promise<void>;
}

export declare class Queue<T> {
  add(name: string, data: T): Promise<Job<T>>;
}

export declare class UnrecoverableError extends Error {}
