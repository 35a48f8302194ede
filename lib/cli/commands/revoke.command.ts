import { formatDuration } from '../../core/operations/describe-lock.js';
import type { LockInspection, RevokeResult } from '../../core/operations/lock-info.js';
import { quote } from '../../core/util/record-text.js';
import { JSON_FLAG } from '../arguments.js';
import type { Command } from '../command.js';
import { CliError } from '../errors.js';
import { EXIT } from '../exit-codes.js';
import { addClaim, findBackendGap, findKeyInUse, warnAboutEscapes, warnAboutOtherNamespaces } from '../lock-results.js';
import {
  describeGap,
  describeOtherKeys,
  describeProcess,
  describeState,
  printChains,
  printGaps,
  printLockDetails,
} from '../output/lock-views.js';
import { styled } from '../output/output.js';
import { confirmRevocation } from '../revoke/confirm-revocation.js';
import { revokeClaim } from '../revoke/revoke-claim.js';
import { parseRevokeRequest, selectHolder } from '../revoke/revoke-request.js';
import { waitUntilEnded } from '../revoke/wait-until-ended.js';
import { Target } from '../target.js';

type Result = Omit<RevokeResult, 'outcome'> & { readonly outcome: RevokeResult['outcome'] | 'declined' };

const WAITING_HOLDER_WARNING =
  'This holder is itself waiting. Revoking does not end that wait: a nested call still runs its method when it gets its key, and the revoked call fails only afterwards.';

export const revoke: Command = {
  operands: '<key>',
  summary: 'End the lease of one holder safely, or end a claim',
  description: [
    "Shows the lease, asks for confirmation, and then ends it. The holder's signal aborts, and the key passes on when the holder's work has settled or its lease has run out. Two leases are never valid together.",
    'Only the grant that was shown is revoked, even if the key has a new holder by the time that you answer. Revoking cannot stop code that ignores its signal.',
    'With --claim, it shows and ends the claim on the key instead. The owner is not notified.',
  ],
  flags: {
    claim: { help: 'End the claim on the key, not a lease' },
    token: { value: '<token>', help: 'Revoke only the holder or claim with this fencing token' },
    id: { value: '<id>', help: 'Revoke only the holder with this ID, from `inspect`' },
    reason: { value: '<text>', help: "The reason for the holder's log. Default: your user and host name" },
    yes: { short: 'y', help: 'Do not ask. Required without a terminal' },
    wait: { value: '<duration>', help: 'Wait up to this long until the grant no longer blocks the key' },
    ...JSON_FLAG,
  },
  examples: [
    'account:a --namespace shop',
    'shop:account:a --token 42 --reason "Stuck import" --yes --wait 30s',
    'shop:document:7 --claim',
  ],
  exitCodes: {
    [EXIT.ok]: 'The lease or claim was revoked, or the command was stored for a holder that does not respond',
    [EXIT.problem]: 'Nothing was revoked',
    [EXIT.usage]: 'The arguments are invalid, or there is no terminal and no --yes',
    [EXIT.busy]: 'The grant still blocks the key after --wait',
  },

  execute(args, { stdout, stderr }) {
    const givenKey = args.getKey();
    const request = parseRevokeRequest(args);
    const waitMs = args.getDuration('wait');
    const target = new Target(args);
    const output = args.isSet('json') ? stderr : stdout;
    return target.withLocker('inspect', async (locker) => {
      if (args.isSet('claim')) {
        output.line(styled('dim', `Claim in ${target.describe()}`));
        const result = await revokeClaim(locker, target.getFullKey(givenKey), request.token, args.isSet('yes'), output);
        if (args.isSet('json')) stdout.json(result);
        return result.outcome === 'revoked' ? EXIT.ok : EXIT.problem;
      }

      const key = await findKeyInUse(locker, givenKey);
      const inspection = await locker.inspect(key);
      const gap = findBackendGap(inspection.gaps);
      if (gap) throw new CliError(`${quote(inspection.key)} was not revoked. ${describeGap(gap)}`, EXIT.unavailable);
      const lock = await addClaim(locker, inspection);
      output.line(styled('dim', `Lock in ${target.describe()}`));
      output.line();
      printLockDetails(output, lock);
      printChains(output, lock.chains, [lock]);
      printGaps(output, lock.gaps);
      output.line();

      if (lock.state === 'free') {
        await warnAboutOtherNamespaces(locker, lock.key, stderr);
        await warnAboutEscapes(locker, (decoded) => decoded === lock.key, stderr);
      }

      const holder = selectHolder(lock, request);
      let result: Result = { key: lock.key, outcome: getOutcomeWithoutHolder(lock), holder, freeInMs: undefined };
      if (holder) {
        if (holder.waitsFor.length > 0) output.paragraph(WAITING_HOLDER_WARNING, 'yellow');
        // The given ID can stand for fewer readers than the current one.
        const id = request.id ?? holder.id;
        const question = `Revoke the lease of ${describeProcess(holder)}, on ${quote(lock.key)}?`;
        const isConfirmed = args.isSet('yes') || (await confirmRevocation(question, `--id ${id}`));
        result = isConfirmed
          ? await locker.revoke(key, { id, reason: request.reason })
          : { ...result, outcome: 'declined' };
      }

      output.paragraph(describeResult(result));

      if (lock.claim) {
        output.paragraph(`The claim of ${quote(lock.claim.owner)} remains. To end it, add --claim.`, 'yellow');
      }

      const isRevoked = result.outcome === 'revoked' || result.outcome === 'requested';
      const otherKeys = result.holder && describeOtherKeys(result.holder, quote);

      if (isRevoked && otherKeys) {
        output.paragraph(`The same call keeps ${otherKeys} until it ends. If it hangs, revoke each key.`, 'yellow');
      }

      let hasEnded: boolean | undefined;
      if (isRevoked && holder && waitMs !== undefined) {
        const latest = await waitUntilEnded(locker, key, holder, waitMs);
        hasEnded = latest !== undefined;
        if (latest) {
          output.paragraph(`The grant has ended. ${describeNewState(await addClaim(locker, latest))}`, 'green');
        } else stderr.error(`The grant still blocks ${quote(lock.key)} after ${formatDuration(waitMs)}.`);
      }

      if (args.isSet('json')) stdout.json({ ...result, hasEnded, claim: lock.claim });
      if (hasEnded === false) return EXIT.busy;
      return isRevoked ? EXIT.ok : EXIT.problem;
    });
  },
};

function getOutcomeWithoutHolder({ unknownHolders }: LockInspection): Result['outcome'] {
  return unknownHolders > 0 ? 'unknownHolder' : 'notHeld';
}

function describeResult({ key, outcome, freeInMs = 0, hasNewerReaders }: Result): string {
  if (hasNewerReaders) {
    return `Nothing was revoked: newer readers share this grant, and would lose their leases too. Inspect ${quote(key)} again, and revoke the new ID.`;
  }

  const release = freeInMs === 0 ? 'has stopped blocking it' : `stops blocking it within ${formatDuration(freeInMs)}`;

  switch (outcome) {
    case 'revoked':
      return `Revoked the lease on ${quote(key)}. The holder ${release}.`;
    case 'requested':
      return `Requested to revoke the lease on ${quote(key)}. The holder has not confirmed, so it is probably dead or paused. Unless it resumes, it ${release}.`;
    case 'notHeld':
      return `Nothing was revoked: ${quote(key)} has no such holder, or the grant has already ended.`;
    case 'unknownHolder':
      return `Nothing was revoked: only a holder that sends heartbeats can be revoked. Try again in 2 s, or stop the process that holds ${quote(key)}.`;
    case 'declined':
      return 'Nothing was revoked.';
  }
}

function describeNewState(lock: LockInspection): string {
  return lock.state === 'free' ? describeState(lock) : `${quote(lock.key)} is now held by another caller.`;
}
