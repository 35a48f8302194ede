export { readAll } from './any.js';

export class Users {
  update(_where: object, _change: object): Promise<void> {
    return Promise.resolve();
  }
}
