import { afterCommit } from 'nestjs-locked';

/** One call of a locked method. It records what the database has told it, to compare that with what is stored. */
export class Call {
  /** @type {'running' | 'succeeded' | 'failed'} */
  outcome = 'running';
  /** Called once the call has ended. */
  afterwards;
  #error;
  #mistake;
  #choices;
  /** Each write, and whether its code may expect it to be stored if the call succeeds. */
  #writes = [];

  /** @param mistake The name of the call's mistake, or `undefined` if it is well-behaved. */
  constructor(ledger, mistake, choices) {
    this.ledger = ledger;
    this.id = ledger.calls.push(this);
    this.#mistake = mistake;
    this.#choices = [...choices];
    // Some calls share a key, and some have two. A call with a mistake has keys of its own.
    const shared = mistake ? [] : [[`busy:${this.id % 3}`], [`busy:${this.id % 3}`, `key:${this.id}`]];
    this.keys = this.pick([[`key:${this.id}`], [`key:${this.id}`, `other:${this.id}`], ...shared]);
  }

  pick(options) {
    this.#choices.push(this.#choices.shift());
    return options[this.#choices[0] % options.length];
  }

  /** Creates a well-behaved call that this one starts. */
  createInner() {
    return new Call(this.ledger, undefined, this.#choices);
  }

  /** Writes, makes the mistake, and then writes again, returns or throws. */
  async run(method = 'fenced', makeMistake = undefined) {
    const ending = makeMistake ? this.pick(['write', 'return', 'return', 'throw']) : 'write';
    try {
      await this.ledger.service[method](this.keys, async () => {
        // MongoDB runs the method again after a transient error.
        for (const write of this.#writes) write.isUndone = true;
        await this.write(undefined, { hasCallback: true });
        if (makeMistake) await makeMistake();
        else if (this.pick([true, false, false])) await this.#transfer();
        if (ending === 'write') await this.write();
        if (ending === 'throw') throw new Error('declined');
      });
      this.outcome = 'succeeded';
    } catch (error) {
      this.outcome = 'failed';
      this.#error = error;
    }
    this.afterwards?.();
  }

  /** Books one half of a transfer in an inner method, which joins the transaction and first runs `before`. */
  book(amount, before) {
    return this.ledger.service.fenced(this.keys.at(amount < 0 ? 0 : -1), async () => {
      await before?.();
      await this.write(undefined, { amount, hasCallback: true });
    });
  }

  async #transfer() {
    const { db } = this.ledger;
    const counter = await db.createCounter(db.current(), this.id);
    const raise = () => counter.raise(db.current());
    if (this.pick([true, false])) await Promise.all([this.book(-10, raise), this.book(10, raise)]);
    else await this.book(-10, raise).then(() => this.book(10, raise));
    if ((await counter.read(db.current())) !== 2) throw new Error('The two halves have overlapped on their counter.');
  }

  async write(tx = this.ledger.db.current(), { isUndone = false, amount = 0, hasCallback = false } = {}) {
    const write = { entry: `${this.id}.${this.#writes.length}`, isUndone, isDone: false, amount, hasCallback, runs: 0 };
    this.#writes.push(write);
    if (hasCallback) afterCommit(() => write.runs++);
    // The manual lists this case: after the transaction, `txHost.tx` is the application's client.
    write.isOutside = this.ledger.db.isOutside?.(tx) === true;
    await this.ledger.db.insert(tx, write.entry);
    write.isDone = true;
  }

  /** Starts a task that the method does not wait for. */
  leave(task) {
    const running = (async () => await task())();
    this.ledger.tasks.push(running.catch(() => undefined));
  }

  /** Returns the rules that this call has broken. */
  audit(stored) {
    const problems = [];
    if (!this.#mistake && this.outcome !== 'succeeded') problems.push(`Rule 2: ${String(this)}.`);
    for (const { entry, isDone, isUndone, isOutside } of this.#writes) {
      const isExpected = this.outcome === 'succeeded' && isDone && !isUndone;
      if (isOutside || stored.has(entry) === isExpected) continue;
      problems.push(`Rule 1: ${String(this)}, but its write ${entry} is ${isExpected ? 'missing' : 'stored'}.`);
    }
    const balance = this.#writes.reduce((sum, { entry, amount }) => sum + (stored.has(entry) ? amount : 0), 0);
    if (balance !== 0) problems.push(`Rule 5: ${String(this)}, and has changed the total by ${balance}.`);
    for (const { entry, isUndone, runs } of this.#writes.filter(({ hasCallback }) => hasCallback)) {
      const [least, most] = [Number(this.outcome === 'succeeded' && !isUndone), Number(stored.has(entry))];
      if (runs < least || runs > most)
        problems.push(`Rule 6: ${String(this)}, and the callback of ${entry} ran ${runs} times.`);
    }
    return problems;
  }

  toString() {
    const error = this.#error ? ` with ${JSON.stringify(String(this.#error).slice(0, 200))}` : '';
    return `call ${this.id} (${this.#mistake ?? 'no mistake'}) ${this.outcome}${error}`;
  }
}
