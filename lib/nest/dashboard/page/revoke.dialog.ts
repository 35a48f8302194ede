import type { RevokeClaimRequest, RevokeRequest, RevokeResponse } from '../dashboard.messages.js';
import { type Claim, getMessage, type Holder, sendRevoke } from './api.js';
import { ownerText } from './claims.view.js';
import { type Child, getElement, h, render } from './dom.js';
import { formatCount, formatDuration } from './format.js';
import { caller, keyText, note, notice } from './parts.js';

type Grant = Omit<RevokeRequest, 'reason'> | Omit<RevokeClaimRequest, 'reason'>;

const WORDING = {
  lease: {
    title: 'Revoke this grant',
    explanation:
      "The holder's signal aborts, and the key passes on when its work has stopped or its lease has run out. Code that ignores the signal keeps running.",
    placeholder: 'The holder writes this to its log',
  },
  claim: {
    title: 'Revoke this claim',
    explanation: 'Anyone can then claim the key. The owner is not notified, and may lose unsaved work.',
    placeholder: 'The application writes this to its log',
  },
};

/** Confirms and sends a revocation. It names the grant that the user saw, even if the key has passed on since. */
export class RevokeDialog {
  readonly #dialog = getElement('revoke', HTMLDialogElement);
  readonly #fields = getElement('revoke-fields', HTMLElement);
  readonly #reason = getElement('revoke-reason', HTMLInputElement);
  readonly #submit = getElement('revoke-submit', HTMLButtonElement);
  readonly #close = getElement('revoke-close', HTMLButtonElement);
  #grant: Grant | undefined;

  constructor(private readonly onSent: () => void) {
    this.#close.addEventListener('click', () => this.#dialog.close());
    this.#dialog.addEventListener('submit', (event) => {
      event.preventDefault();
      void this.#send();
    });
    this.#dialog.addEventListener('close', () => {
      // The browser returns the focus to the Revoke button, but a refresh may have removed that button.
      const focused = document.activeElement;

      if (focused === document.body || this.#dialog.contains(focused)) {
        getElement('sections', HTMLElement).focus({ preventScroll: true });
      }
    });
  }

  open(backend: string, key: string, holder: Holder): void {
    const otherKeys = (holder.otherKeys ?? []).map((other) => h('div', {}, keyText(other)));
    const advice = note('The call keeps these keys until it ends. If it hangs, revoke each key.');
    render(
      'revoke-grant',
      ...entry('Key', keyText(key)),
      ...entry('Holder', caller(holder)),
      ...entry('Held for', formatDuration(holder.ageMs)),
      ...entry('Token', h('code', {}, holder.token)),
      ...(otherKeys.length > 0 ? entry('Also holds', h('div', {}, ...otherKeys, advice)) : []),
    );
    this.#show({ backend, key, id: holder.id }, describeSpecialEffect(holder));
  }

  openClaim(backend: string, { key, owner, token, expiresInMs }: Claim): void {
    render(
      'revoke-grant',
      ...entry('Key', keyText(key)),
      ...entry('Owner', ownerText(owner)),
      ...entry('Expires in', formatDuration(expiresInMs)),
      ...entry('Token', h('code', {}, token)),
    );
    this.#show({ backend, key, claimToken: token });
  }

  #show(grant: Grant, specialEffect?: string): void {
    this.#grant = grant;
    const { title, explanation, placeholder } = WORDING['id' in grant ? 'lease' : 'claim'];
    render('revoke-title', title);
    render('revoke-explanation', explanation);
    render('revoke-effect', specialEffect);
    this.#reason.placeholder = placeholder;
    render('revoke-result');
    this.#reason.value = '';
    this.#showStep('confirm');
    this.#dialog.showModal();
  }

  async #send(): Promise<void> {
    const grant = this.#grant;
    if (!grant) return;
    this.#showStep('sending');
    const isLease = 'id' in grant;
    render('revoke-result', notice('neutral', isLease ? 'Waiting for the holder to confirm…' : 'Revoking…'));
    const [step, result] = await sendRevoke({ ...grant, reason: this.#reason.value }).then(
      (response) => ['done', isLease ? describeOutcome(response) : describeClaimOutcome(response)] as const,
      (error: unknown) => ['confirm', notice('danger', 'The request failed', getMessage(error))] as const,
    );
    this.onSent();
    // The user may have opened the dialog for another grant in the meantime.
    if (this.#grant !== grant) return;
    render('revoke-result', result);
    this.#showStep(step);
    (step === 'done' ? this.#close : this.#reason).focus();
  }

  #showStep(step: 'confirm' | 'sending' | 'done'): void {
    this.#submit.disabled = step !== 'confirm';
    this.#submit.hidden = step === 'done';
    this.#fields.hidden = step === 'done';
    // A request that has been sent cannot be cancelled.
    this.#close.textContent = step === 'confirm' ? 'Cancel' : 'Close';
  }
}

function entry(term: string, value: Child): HTMLElement[] {
  return [h('dt', {}, term), h('dd', {}, value)];
}

function describeSpecialEffect({ role, mode, callers }: Holder): string | undefined {
  if (role === 'leader') return 'Another candidate takes over. This process then rejoins the election.';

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

function describeOutcome({ outcome, freeInMs = 0 }: RevokeResponse): HTMLElement {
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
