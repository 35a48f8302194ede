export * from './any.js';

export abstract class Orders {
  abstract confirm(id: string): Promise<void>;
}
