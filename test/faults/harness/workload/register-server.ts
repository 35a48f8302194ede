import type { RegisterKind } from '../history/event.js';

/** A read or a write of a register. Requests are served in the order of arrival. */
export interface RegisterRequest {
  readonly key: string;
  readonly register: RegisterKind;
  /** Only for the fenced register. */
  readonly token?: string | undefined;
  /** The value to write. Absent for a read. */
  readonly value?: number | undefined;
}

export type RegisterReply = { readonly value: number } | { readonly refused: true };

class Register {
  value = 0;
  reads = 0;
  /** Writes that were acknowledged. */
  writes = 0;
  #last = 0n;

  /**
   * The fencing check. Reads also raise the fence, because the value that is written depends on the value that was
   * read.
   */
  admits(token: bigint): boolean {
    if (token < this.#last) return false;
    this.#last = token;
    return true;
  }
}

/**
 * The resource that the locks protect: two counters per key, which callers read and then write back incremented. The
 * plain register accepts every write. The fenced register rejects a token that is smaller than one it has seen.
 *
 * The registers live in the harness process, so backend faults do not affect them.
 */
export class RegisterServer {
  readonly #registers = { plain: new Map<string, Register>(), fenced: new Map<string, Register>() };
  staleRefused = 0;

  /** The number of reads of a key's plain register. Only holders read it, so a read shows that the key was granted. */
  countReads(key: string): number {
    return this.#registers.plain.get(key)?.reads ?? 0;
  }

  serve({ key, register: kind, token, value }: RegisterRequest): RegisterReply {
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

  countAllReads(): number {
    return [...this.#registers.plain.values()].reduce((sum, { reads }) => sum + reads, 0);
  }

  /** Counts the lost updates: acknowledged writes that were overwritten without being read. */
  lost(kind: RegisterKind): number {
    let lost = 0;
    for (const { writes, value } of this.#registers[kind].values()) lost += writes - value;
    return lost;
  }
}
