import type { RegisterKind } from '../history/event.js';

/** What a client asks of the bank; answered in the order in which it arrives. */
export interface BankRequest {
  readonly key: string;
  readonly register: RegisterKind;
  /** Only for the fenced register. */
  readonly token?: string | undefined;
  /** The value to write; a read where it is absent. */
  readonly value?: number | undefined;
}

export type BankAnswer = { readonly value: number } | { readonly refused: true };

class Register {
  value = 0;
  reads = 0;
  /** Writes that were acknowledged. */
  writes = 0;
  #last = 0n;

  /** A fence is raised by reads, too: what is written depends on what was read. */
  admits(token: bigint): boolean {
    if (token < this.#last) return false;
    this.#last = token;
    return true;
  }
}

/**
 * What locks are to protect: two counters for each key, which clients read, and write one higher. The plain one takes
 * every write, the fenced one none with a token smaller than one it has seen. It lives in the laboratory's process, so
 * that no fault of a store is a fault of the bank.
 */
export class Bank {
  readonly #registers = { plain: new Map<string, Register>(), fenced: new Map<string, Register>() };
  staleRefused = 0;

  /** How many have read what a key protects: they hold its lock. */
  readers(key: string): number {
    return this.#registers.plain.get(key)?.reads ?? 0;
  }

  serve({ key, register: kind, token, value }: BankRequest): BankAnswer {
    const registers = this.#registers[kind];
    const register = registers.get(key) ?? new Register();
    registers.set(key, register);
    if (kind === 'fenced' && !register.admits(BigInt(token ?? 0))) {
      this.staleRefused++;
      return { refused: true };
    }
    if (value === undefined) {
      register.reads++;
    } else {
      register.value = value;
      register.writes++;
    }
    return { value: register.value };
  }

  allReaders(): number {
    return [...this.#registers.plain.values()].reduce((sum, { reads }) => sum + reads, 0);
  }

  /** Acknowledged writes that others have overwritten without having read them. */
  lost(kind: RegisterKind): number {
    let lost = 0;
    for (const { writes, value } of this.#registers[kind].values()) lost += writes - value;
    return lost;
  }
}
