// oxlint-disable-next-line typescript/no-explicit-any -- as BullMQ has it
export declare class Job<T = any> {
  data: T;
}
