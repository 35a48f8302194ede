import { getMessage } from './api.js';
import { type Child, getElement, h, render } from './dom.js';
import { notice } from './parts.js';

/** A change that the user must confirm with a reason. It describes what the user saw, and no refresh alters it. */
export interface Action {
  readonly title: string;
  /** The text of the button that confirms. */
  readonly verb: string;
  /** What the action applies to, by term. Empty values are left out. */
  readonly details: Readonly<Record<string, Child>>;
  readonly explanation: string;
  readonly effect?: string | undefined;
  /** The label of a checkbox, which is cleared at first. */
  readonly option?: string;
  readonly placeholder: string;
  /** Shown while the request is pending. */
  readonly progress: string;
  /** Sends the request, and returns the notice with its outcome. */
  send(reason: string, isOptionSet: boolean): Promise<HTMLElement>;
}

/** The modal dialog in which the user confirms an action, and then sees its outcome. */
export class ActionDialog {
  readonly #dialog = getElement('action', HTMLDialogElement);
  readonly #fields = getElement('action-fields', HTMLElement);
  readonly #optionField = getElement('action-option-field', HTMLElement);
  readonly #option = getElement('action-option', HTMLInputElement);
  readonly #reason = getElement('action-reason', HTMLInputElement);
  readonly #submit = getElement('action-submit', HTMLButtonElement);
  readonly #close = getElement('action-close', HTMLButtonElement);
  #action: Action | undefined;

  constructor(private readonly onSent: () => void) {
    this.#close.addEventListener('click', () => this.#dialog.close());
    this.#dialog.addEventListener('submit', (event) => {
      event.preventDefault();
      void this.#send();
    });
    this.#dialog.addEventListener('close', () => {
      // The browser returns the focus to the row's button, but a refresh may have removed that button.
      const focused = document.activeElement;

      if (focused === document.body || this.#dialog.contains(focused)) {
        getElement('sections', HTMLElement).focus({ preventScroll: true });
      }
    });
  }

  open(action: Action): void {
    this.#action = action;
    const details = Object.entries(action.details).filter(([, value]) => value);
    render('action-title', action.title);
    render('action-details', ...details.flatMap(([term, value]) => [h('dt', {}, term), h('dd', {}, value)]));
    render('action-explanation', action.explanation);
    render('action-effect', action.effect);
    render('action-option-label', action.option);
    render('action-submit', action.verb);
    render('action-result');
    this.#optionField.hidden = action.option === undefined;
    this.#option.checked = false;
    this.#reason.placeholder = action.placeholder;
    this.#reason.value = '';
    this.#showStep('confirm');
    this.#dialog.showModal();

    // The browser scrolls to the focused field, but the user must first see what the action applies to.
    if (this.#dialog.scrollHeight > this.#dialog.clientHeight) {
      getElement('action-title', HTMLElement).focus();
      this.#dialog.scrollTop = 0;
    }
  }

  async #send(): Promise<void> {
    const action = this.#action;
    if (!action) return;
    this.#showStep('sending');
    render('action-result', notice('neutral', action.progress));
    const [step, result] = await action.send(this.#reason.value, this.#option.checked).then(
      (outcome) => ['done', outcome] as const,
      (error: unknown) => ['confirm', notice('danger', 'The request failed', getMessage(error))] as const,
    );
    this.onSent();
    // The user may have opened the dialog for another action in the meantime.
    if (this.#action !== action) return;
    render('action-result', result);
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
