import { JSON_FLAG } from '../arguments.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit-codes.js';
import {
  addClaim,
  findKeyInUse,
  getResultExitCode,
  warnAboutEscapes,
  warnAboutOtherNamespaces,
} from '../lock-results.js';
import { printChains, printGaps, printLockDetails } from '../output/lock-views.js';
import { styled } from '../output/output.js';
import { Target } from '../target.js';

export const inspect: Command = {
  operands: '<key>',
  summary: 'Show who holds a key, and who waits for it',
  description: [
    'Shows the holders of one key with their tokens and IDs, its waiters and its blocking chains. It also finds a lock whose holder sends no heartbeats, and shows the claim on the key.',
  ],
  flags: JSON_FLAG,
  examples: ['account:a --namespace shop', 'shop:account:a --json'],
  exitCodes: { [EXIT.ok]: 'The key is held or free', [EXIT.problem]: 'The key is blocked by a probable deadlock' },

  execute(args, { stdout, stderr }) {
    const key = args.getKey();
    const target = new Target(args);
    return target.withLocker('inspect', async (locker) => {
      const lock = await addClaim(locker, await locker.inspect(await findKeyInUse(locker, key)));

      if (args.isSet('json')) {
        stdout.json(lock);
      } else {
        stdout.line(styled('dim', `Lock in ${target.describe()}`));
        stdout.line();
        printLockDetails(stdout, lock);
        printChains(stdout, lock.chains, [lock]);
        printGaps(stdout, lock.gaps);
      }

      if (lock.state === 'free') {
        await warnAboutOtherNamespaces(locker, lock.key, stderr);
        await warnAboutEscapes(locker, (decoded) => decoded === lock.key, stderr);
      }

      return getResultExitCode(lock);
    });
  },
};
