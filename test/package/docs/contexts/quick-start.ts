import type { Redis } from 'ioredis';

export { setTimeout } from 'node:timers/promises';

export class SnippetBase {
  protected readonly redis!: Redis;
}
