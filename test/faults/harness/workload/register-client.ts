import type { RegisterReply, RegisterRequest } from './register-server.js';

/** Sends a worker's requests over IPC to the `RegisterServer` in the harness process. */
export class RegisterClient {
  readonly #pending = new Map<number, (reply: RegisterReply) => void>();
  #nextId = 0;

  send(request: RegisterRequest): Promise<RegisterReply> {
    const id = this.#nextId++;
    return new Promise((resolve) => {
      this.#pending.set(id, resolve);
      process.send?.({ id, request });
    });
  }

  onReply(id: number, reply: RegisterReply): void {
    this.#pending.get(id)?.(reply);
    this.#pending.delete(id);
  }
}
