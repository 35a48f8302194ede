/*
 * The contents of the dialogs that revoke a lease or a claim. A revocation names the grant that the user saw, so it
 * cannot hit a later holder of the key.
 */

import { describePendingRevocation, explainCycle } from '../../../core/operations/describe-chain.js';
import type { RevokeResponse } from '../dashboard.messages.js';
import type { Action } from './action.dialog.js';
import { type Chain, type Claim, type Holder, sendRevoke, type State } from './api.js';
import { ownerText } from './claims.view.js';
import { type Child, h } from './dom.js';
import { formatCount, formatDuration } from './format.js';
import { caller, keyText, moreWaitsNote, note, notice } from './parts.js';

export function revokeLeaseAction(state: State, key: string, holder: Holder): Action {
  return {
    title: 'Revoke this grant',
    verb: 'Revoke',
    details: {
      Key: keyText(key),
      Holder: caller(holder),
      'Held for': formatDuration(holder.ageMs),
      Token: h('code', {}, holder.token),
      'Also holds': describeOtherKeys(holder),
      'Waits for': describeWait(state, holder),
    },
    explanation:
      "The holder's signal aborts, and the key passes on when its work has stopped or its lease has run out. Code that ignores the signal keeps running.",
    effect: describeSpecialEffect(holder),
    placeholder: 'The holder writes this to its log',
    progress: 'Waiting for the holder to confirm…',
    send: (reason) => sendRevoke({ backend: state.backend, key, id: holder.id, reason }).then(describeOutcome),
  };
}

export function revokeClaimAction({ backend }: State, { key, owner, token, expiresInMs }: Claim): Action {
  return {
    title: 'Revoke this claim',
    verb: 'Revoke',
    details: {
      Key: keyText(key),
      Owner: ownerText(owner),
      'Expires in': formatDuration(expiresInMs),
      Token: h('code', {}, token),
    },
    explanation: 'Anyone can then claim the key. The owner is not notified, and may lose unsaved work.',
    placeholder: 'The application writes this to its log',
    progress: 'Revoking…',
    send: (reason) => sendRevoke({ backend, key, claimToken: token, reason }).then(describeClaimOutcome),
  };
}

function describeOtherKeys({ otherKeys = [], otherKeyCount = otherKeys.length }: Holder): Child {
  if (otherKeys.length === 0) return undefined;

  const more = otherKeyCount > otherKeys.length && h('div', {}, `and ${otherKeyCount - otherKeys.length} more`);
  const advice = note('The call keeps these keys until it ends. If it hangs, revoke each key.');
  return h('div', {}, ...keyLines(otherKeys), more, advice);
}

/** A holder that waits is usually not the cause of an incident. Only a chain shows a wait in another namespace. */
function describeWait({ chains }: State, { id, waitsFor }: Holder): Child {
  const blocked = chains.filter(({ links, isCycle }) =>
    (isCycle ? links : links.slice(0, -1)).some(({ holder }) => holder?.id === id),
  );
  if (waitsFor.length === 0 && blocked.length === 0) return undefined;

  const keys = waitsFor.length > 0 ? keyLines(waitsFor) : ['A key in another namespace'];
  const ownCycle = blocked.find(({ isCycle }) => isCycle);
  // A chain shows only one holder of each key, so another holder's way starts at the key that it waits for.
  const chain = blocked[0] ?? chains.find(({ links }) => links.some(({ key }) => key && waitsFor.includes(key)));
  const advice = ownCycle ? adviseOnCycle(ownCycle) : adviseOnChain(chain, chains);
  const effect = note(
    'Revoking does not end that wait: a nested call still runs its method when it gets its key, and the revoked call fails only afterwards.',
  );
  return h('div', {}, ...keys, moreWaitsNote(waitsFor), ...advice, effect);
}

function adviseOnCycle({ links }: Chain): Child[] {
  const advice =
    describePendingRevocation(links) ??
    'If it lasts, revoke only one grant. Check again when its key has passed on, because another cycle can remain.';
  return [caution('This holder is part of a probable deadlock.'), note(explainCycle(links)), caution(advice)];
}

/** Leads to the end of the chain, because the holder of the next key may be waiting too. */
function adviseOnChain(chain: Chain | undefined, chains: readonly Chain[]): Child[] {
  const { key, holder } = chain?.links.at(-1) ?? {};
  if (key === undefined) return [caution('This holder is itself waiting. Check the holder that blocks it first.')];

  const cycle = chains.find(({ links, isCycle }) => isCycle && links.some((link) => link.key === key));

  if (cycle) {
    const advice = describePendingRevocation(cycle.links) ?? 'Check that cycle first.';
    return [caution(`This holder is itself waiting, behind a probable deadlock. ${advice}`)];
  }

  const advice = caution('This holder is itself waiting. Check the last known blocker first:');
  return [advice, ...keyLines([key]), holder ? caller(holder) : note('Unknown holder')];
}

function caution(text: string): HTMLElement {
  return h('div', { class: 'caution' }, text);
}

function keyLines(keys: readonly string[]): HTMLElement[] {
  return keys.map((key) => h('div', {}, keyText(key)));
}

function describeSpecialEffect({ role, mode, callers }: Holder): string | undefined {
  if (role === 'leader') return 'Another candidate takes over. This process then enters the election again.';

  if (role === 'job') {
    return 'This run is recorded as failed and is not repeated, unless its process is dead. Later ticks run as usual.';
  }

  if (role === 'once') return 'If the work throws an error, the next caller runs it again.';
  if (mode !== 'shared') return undefined;
  return `This grant is used by ${formatCount(callers, 'call')}. The other holders of the key keep their grants.`;
}

function describeClaimOutcome({ outcome }: RevokeResponse): HTMLElement {
  return outcome === 'revoked'
    ? notice('good', 'Revoked', 'The claim has ended.')
    : notice('neutral', 'Already ended', 'The key no longer has this claim. Nothing was changed.');
}

function describeOutcome({ outcome, freeInMs = 0, hasNewerReaders }: RevokeResponse): HTMLElement {
  if (hasNewerReaders) {
    return notice(
      'warning',
      'Not revoked',
      'Newer readers share this grant, and would lose their leases too. Nothing was changed. Check its row again.',
    );
  }

  const free =
    freeInMs > 0
      ? `It stops blocking the key within ${formatDuration(Math.ceil(freeInMs / 1_000) * 1_000)}`
      : 'It no longer blocks the key';

  switch (outcome) {
    case 'revoked':
      return notice('good', 'Revoked', `The holder's lease has ended. ${free}.`);
    case 'requested':
      return notice(
        'warning',
        'Not confirmed',
        `The holder is probably dead or paused. ${free}, unless it resumes first. In that case, it is revoked.`,
      );
    case 'notHeld':
      return notice('neutral', 'Already ended', 'This grant no longer holds the key. Nothing was changed.');
    case 'unknownHolder':
      return notice(
        'warning',
        'Not revoked',
        'No heartbeat names this grant any more, so it has probably ended. Check whether the key is still held.',
      );
  }
}
