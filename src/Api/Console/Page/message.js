// What an action or a part of the page says while it works and when it fails.

import { el } from './dom.js';

/** Input that the page does not send: it has to be corrected, not tried again. */
export class Refusal extends Error {}

export const loading = text => el('p', { class: 'empty', role: 'status' }, text);

/** @param retry what the button does; without it the user can only read. */
export const failure = (error, retry) => el('div', { class: 'failure', role: 'alert' },
  el('p', {}, error.message),
  retry && el('button', { type: 'button', onclick: retry }, 'Try again'));

/**
 * Runs an action of a form: its buttons are off meanwhile, and a failure is shown in `place` with a retry.
 * @param handle gets the error first; returns true if it has dealt with it.
 */
export async function run(form, place, action, handle = () => false) {
  place.replaceChildren();
  const buttons = [...form.querySelectorAll('button')].filter(button => !button.disabled);
  for (const button of buttons) button.disabled = true;
  form.setAttribute('aria-busy', 'true');
  try {
    await action();
  } catch (error) {
    if (error instanceof Refusal) place.replaceChildren(failure(error));
    else if (!await handle(error)) place.replaceChildren(failure(error, () => run(form, place, action, handle)));
  } finally {
    form.removeAttribute('aria-busy');
    for (const button of buttons) button.disabled = false;
  }
}
