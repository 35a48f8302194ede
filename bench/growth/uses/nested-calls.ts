import { detached, type Locker } from 'nestjs-locked';
import { noWork } from '../tools.js';
import { type Trial, use, type Use, type Uses } from '../trial.js';

async function nest(locker: Locker, keys: readonly string[], level = 0): Promise<void> {
  const key = keys[level];
  if (key !== undefined) await locker.using(key, async () => await nest(locker, keys, level + 1));
}

/** Each has a row with `checkOrder`, which is the default outside production, and one without. */
const CASES: Record<string, [size: number, run: (trial: Trial, locker: Locker) => Promise<unknown>]> = {
  'n calls on new keys in one holder': [
    300,
    (t, locker) => locker.using(t.key, () => t.inTurn((key) => locker.using(key, noWork))),
  ],
  'n holders that share an inner key': [150, (t, locker) => t.inTurn((key) => nest(locker, [key, t.key]))],
  'n holders that share a key between two of their own': [
    80,
    (t, locker) => t.inTurn((key) => nest(locker, [key, t.key, `${key}:inner`])),
  ],
  'n holders that share three inner keys': [
    40,
    (t, locker) => t.inTurn((key) => nest(locker, [key, 'first', 'second', 'third'])),
  ],
  'n key lists that share their first key': [150, (t, locker) => t.inTurn((key) => locker.using([t.key, key], noWork))],
  'a list of n keys in a holder': [
    200,
    (t, locker) => locker.using(t.key, () => t.measure(() => locker.using(t.keys, noWork))),
  ],
  'n levels on new keys': [50, (t, locker) => t.measure(() => nest(locker, t.keys))],
  'n levels on one key': [100, (t, locker) => t.measure(() => nest(locker, Array<string>(t.n).fill(t.key)))],
};

function listRows(): [string, Use][] {
  return Object.entries(CASES).flatMap(([name, [size, run]]): [string, Use][] => [
    [name, use(size, (t) => run(t, t.createLocker()))],
    [`${name} with \`checkOrder\``, use(size, (t) => run(t, t.createLocker({ checkOrder: true })))],
  ]);
}

export const NESTED_USES: Uses = {
  ...Object.fromEntries(listRows()),
  'n reentrant calls in turn': use(200, (t) => {
    const locker = t.createLocker();
    return locker.using(t.key, async () => await t.inTurn(async () => await locker.using(t.key, noWork)));
  }),
  'n calls at once with `reentrant: true`': use(100, (t) => {
    const locker = t.createLocker();
    return locker.using(t.key, () => t.atOnce(() => locker.using(t.key, { reentrant: true }, noWork)));
  }),
  'n calls in `detached()`': use(300, (t) => {
    const locker = t.createLocker();
    return locker.using(t.key, () => t.atOnce((key) => detached(() => locker.using(key, noWork))));
  }),
};
