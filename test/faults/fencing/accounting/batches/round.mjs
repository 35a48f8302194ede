import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { afterCommit } from 'nestjs-locked';

export const BATCH_SIZE = 6;
/** The calls that wait before the first run, and those that arrive during it. */
const EARLY_CALLS = 7;
const LATE_CALLS = 3;

const requests = new AsyncLocalStorage();

/** The calls on one key, and one fault. It records each run and write, to compare the outcomes with what is stored. */
export class Round {
  runs = [];
  /** Each has a new entry, so the table shows an item that is stored twice. */
  #writes = [];
  #problems = [];
  #choices;
  #onRun = [];

  constructor(ledger, fault, choices) {
    this.ledger = ledger;
    this.fault = fault;
    this.id = ledger.rounds.push(this);
    this.key = `round:${this.id}`;
    this.#choices = [...choices];
    // The first two calls always share the first run. If the fault has bad items, one of the two has one.
    const firstBad = this.pick([0, 1]);
    this.calls = Array.from({ length: EARLY_CALLS + LATE_CALLS }, (_, id) => {
      const tenant = id < 2 ? 'a' : this.pick(['a', 'a', 'a', 'b']);
      const length = this.pick(id < 2 ? [1, 2] : [1, 1, 1, 1, 2, 2, 3, BATCH_SIZE + 1]);
      const call = { id, tenant, outcome: 'running' };
      // The call holds a promise, which an item's enumerable properties must not reach.
      call.items = Array.from({ length }, () => Object.defineProperty({ isBad: false }, 'call', { value: call }));
      const isBad = id < 2 ? id === firstBad : this.pick([true, false, false, false, false, false]);
      this.pick(call.items).isBad = isBad && fault.onBadItem !== undefined;
      return call;
    });
  }

  pick(options) {
    this.#choices.push(this.#choices.shift());
    return options[this.#choices[0] % options.length];
  }

  nextRun() {
    return new Promise((resolve) => this.#onRun.push(resolve));
  }

  async play() {
    await this.fault.prepare?.(this);
    const early = this.calls.slice(0, EARLY_CALLS).map((call) => this.#start(call));
    const firstRun = Promise.race([this.nextRun(), ...early]);
    for (const call of this.calls) call.ended = early[call.id] ?? firstRun.then(() => this.#start(call));
    this.ended = Promise.all(this.calls.map(({ ended }) => ended));
    await this.ended;
  }

  async #start(call) {
    const method = this.fault.method ?? 'sell';
    try {
      call.results = await requests.run(call, () => this.ledger.service[method](this.id, call.tenant, call.items));
      call.outcome = 'succeeded';
      if (this.runs.findLast(({ calls }) => calls.includes(call))?.callbacks !== 1)
        this.#problems.push(`Rule 4: ${describe(call)} before the callback of its run.`);
    } catch (error) {
      call.outcome = 'failed';
      call.error = error;
    }
  }

  /** The body of the locked method. Returns the entry that it has written for each item. */
  async run(tenant, items) {
    const run = { calls: [...new Set(items.map(({ call }) => call))], callbacks: 0 };
    this.runs.push(run);
    this.#checkArguments(run, tenant, items);
    for (const resolve of this.#onRun.splice(0)) resolve();
    afterCommit(() => setImmediate().then(() => run.callbacks++));
    const entries = [];
    for (const item of items) {
      entries.push(await this.write(run, item));
      if (item.isBad) await this.fault.onBadItem(this, run, item);
    }
    if (run.calls.includes(this.calls[0])) await this.fault.onFirstRun?.(this, run);
    return entries;
  }

  async write(run, item, tx = this.ledger.db.current()) {
    const entry = `${this.id}.${this.#writes.length}`;
    this.#writes.push({ entry, item, run });
    await this.ledger.db.insert(tx, entry);
    return entry;
  }

  #checkArguments({ calls }, tenant, items) {
    const inOrder = calls.toSorted((a, b) => a.id - b.id).flatMap((call) => call.items);
    const problems = {
      'has divided or reordered a call':
        inOrder.length !== items.length || inOrder.some((item, i) => item !== items[i]),
      'is too large': calls.length > 1 && items.length > BATCH_SIZE,
      'has mixed tenants': calls.some((call) => call.tenant !== tenant),
      "is in a caller's context": requests.getStore() !== undefined,
      'has a list that is not frozen': !Object.isFrozen(items),
    };
    for (const [problem, isFound] of Object.entries(problems))
      if (isFound) this.#problems.push(`Rule 3: the run of ${listIds(calls)} ${problem}.`);
  }

  /** Returns the rules that this round has broken. */
  audit(stored) {
    const writes = this.#writes.filter(({ entry }) => stored.has(entry));
    const problems = [...this.#problems, ...this.calls.flatMap((call) => this.#auditCall(call, writes))];
    for (const run of this.runs) {
      if (run.callbacks > Number(writes.some((write) => write.run === run)))
        problems.push(`Rule 4: the callback of the run of ${listIds(run.calls)} ran ${run.callbacks} times.`);
    }
    problems.push(...this.#auditRepeats());
    const runs = this.runs.map(({ calls }) => listIds(calls)).join(' ');
    return problems.map((problem) => `${problem} The fault is ${this.fault.name}, and the runs are ${runs}.`);
  }

  #auditCall(call, writes) {
    const problems = [];
    const isInFirstRun = this.runs[0]?.calls.includes(call) === true;
    const isUnknown = isInFirstRun && this.fault.hasUnknownOutcome;
    const entries = call.items.map((item) => writes.filter((write) => write.item === item).map(({ entry }) => entry));
    // The server has sent the lost reply, so it has committed.
    const times = Number(call.outcome === 'succeeded' || isUnknown === true);
    if (entries.some(({ length }) => length !== times))
      problems.push(`Rule 1: ${describe(call)}, and its items are stored as ${JSON.stringify(entries)}.`);
    if (call.outcome === 'succeeded' && !isDeepStrictEqual(call.results, entries.flat()))
      problems.push(`Rule 1: ${describe(call)}, but returned ${JSON.stringify(call.results)} for ${entries.join()}.`);
    const isExpected = this.fault.expectError?.(call, isInFirstRun);
    const hasOutcome = isExpected ? call.outcome === 'failed' && isExpected(call.error) : call.outcome === 'succeeded';
    if (!hasOutcome && !isUnknown) problems.push(`Rule 2: ${describe(call)}.`);
    return problems;
  }

  /** MongoDB's driver may repeat a run by itself, so only a run with other calls counts as a repeat. */
  #auditRepeats() {
    const [first] = this.runs;
    if (this.fault.neverRuns) return first ? ['Rule 5: the method ran.'] : [];
    if (!first || (first.calls.length < 2 && !this.fault.mayRunAlone)) return ['Rule 5: the first run has not merged.'];
    const isRepeat = ({ calls }) =>
      listIds(calls) !== listIds(first.calls) && calls.some((c) => first.calls.includes(c));
    const hasRepeated = this.runs.some(isRepeat);
    const { repeats = false } = this.fault;
    return repeats === 'either' || hasRepeated === repeats
      ? []
      : [`Rule 5: the first run ${hasRepeated ? 'has' : 'has not'} repeated.`];
  }
}

const listIds = (calls) => `[${calls.map(({ id }) => id).join()}]`;

function describe({ id, outcome, error }) {
  return `call ${id} ${outcome}${error ? ` with ${JSON.stringify(String(error).slice(0, 200))}` : ''}`;
}
