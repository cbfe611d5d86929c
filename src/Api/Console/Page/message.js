// What an action or a part of the page says while it works and when it fails.

import { isRejection } from './api.js';
import { el } from './dom.js';

/** Input that the page does not send: it has to be corrected, not tried again. */
export class Refusal extends Error {}

export const loading = text => el('p', { class: 'empty', role: 'status' }, text);

/** @param retry what the button does; without it the user can only read. */
export const failure = (error, retry) => el('div', { class: 'failure', role: 'alert' },
  el('p', {}, error.message),
  retry && el('button', { type: 'button', onclick: retry }, 'Try again'));

const EARLIER_ATTEMPT = 'An earlier attempt may have taken effect';

/** The title for a failed condition. That of a retry may have failed because of the first attempt. */
export const conflictTitle = isRetry => isRetry ? EARLIER_ATTEMPT : 'Nothing was changed';

/** The forms with an action whose outcome is unknown. Any later action there is a retry, whichever button starts it. */
const formsInDoubt = new WeakSet();

/**
 * Runs an action of a form, and shows a failure in `place` with a retry. The form's buttons and fields are disabled
 * meanwhile, because later input would not be sent, and would be lost when the form closes.
 * @param handle gets the error first, and whether this is a retry; returns true if it has dealt with the error.
 */
export async function run(form, place, action, handle = () => false) {
  place.replaceChildren();
  const focused = document.activeElement;
  const controls = [...form.querySelectorAll('button, input, textarea, select')].filter(control => !control.disabled);
  for (const control of controls) control.disabled = true;
  form.setAttribute('aria-busy', 'true');
  try {
    await action();
  } catch (error) {
    const isRetry = formsInDoubt.has(form);
    const isRefusal = error instanceof Refusal;
    if (!isRefusal && await handle(error, isRetry)) return;
    if (!isRefusal && !isRejection(error)) formsInDoubt.add(form);
    else if (isRetry) error.message += ` ${EARLIER_ATTEMPT}.`;
    const mayRetry = !isRefusal && error.type !== 'outcome-forgotten';
    place.replaceChildren(failure(error, mayRetry && (() => run(form, place, action, handle))));
  } finally {
    form.removeAttribute('aria-busy');
    for (const control of controls) control.disabled = false;
    // Disabling a control takes the focus from it.
    if (document.activeElement === document.body) focused.focus({ preventScroll: true });
  }
}
