import type { EntityManager } from '@mikro-orm/postgresql';
import { Gate } from '../../../../../support/gate.js';

interface Hold {
  readonly pattern: RegExp;
  readonly part: 'statement' | 'reply';
  readonly gate: Gate;
}

/** MikroORM 7.2.16 passes an INSERT as a raw fragment, which cannot be converted to a string. */
function getSql(query: unknown): string {
  return (query as { readonly sql?: string }).sql ?? String(query);
}

/** Delays chosen statements, like a slow server. */
export class StatementGates {
  readonly #holds = new Set<Hold>();

  constructor(em: EntityManager) {
    const connection: { execute(query: unknown, ...rest: unknown[]): Promise<unknown> } = em.getConnection();
    const execute = connection.execute.bind(connection);
    connection.execute = async (query, ...rest) => {
      const hold = [...this.#holds].find(({ pattern }) => pattern.test(getSql(query)));
      if (hold) this.#holds.delete(hold);
      if (hold?.part === 'statement') await hold.gate.pass();
      const reply = await execute(query, ...rest);
      if (hold?.part === 'reply') await hold.gate.pass();
      return reply;
    };
  }

  /** Holds the next matching statement before it runs, or else its reply, until the gate is opened. */
  hold(part: Hold['part'], pattern: RegExp): Gate {
    const gate = new Gate();
    this.#holds.add({ pattern, part, gate });
    return gate;
  }

  /** Removes the gates that no statement has reached. */
  clear(): void {
    this.#holds.clear();
  }
}
