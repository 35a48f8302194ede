/** Some drivers answer at once, others later. */
export type Awaitable<T> = T | Promise<T>;
