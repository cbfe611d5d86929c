// Protects an edit that is not saved yet: the page asks before it replaces the form, the browser before it unloads.

import { isRejection } from './api.js';
import { openDialog } from './dialog.js';
import { el } from './dom.js';

/** The form that is being edited, its initial contents, and whether a save is in doubt; null if there is none. */
let guarded = null;

/** The open question, which is shared by everything that waits for its answer. */
let question = null;

const contentsOf = form => JSON.stringify(
  Array.from(form.querySelectorAll('input, textarea, select'), field => [field.value, field.checked]));

export const hasUnsavedEdit = () =>
  Boolean(guarded?.form.isConnected) && (guarded.isInDoubt || contentsOf(guarded.form) !== guarded.initial);

/** Counts any later difference in the fields of the form as an unsaved edit. */
export function guardEdit(form) {
  guarded = { form, initial: contentsOf(form), isInDoubt: false };
  return form;
}

/** Sends a save. It may take effect from now on, even if it fails, unless it is definitely rejected. */
export async function sendEdit(request) {
  const edit = guarded ?? {};
  const wasInDoubt = edit.isInDoubt;
  edit.isInDoubt = true;
  try {
    await request();
  } catch (error) {
    if (isRejection(error)) edit.isInDoubt = wasInDoubt;
    throw error;
  }
}

/** Ends the protection, because the edit was saved or deliberately discarded. */
export function releaseEdit() {
  guarded = null;
}

/** @returns whether the form may be replaced: it has no unsaved edit, or the user has agreed to discard it. */
export async function mayLeave() {
  if (!hasUnsavedEdit()) return true;
  question ??= openDialog({
    title: 'Discard your changes?',
    content: el('p', {}, guarded.isInDoubt
      ? 'An earlier save may have taken effect, and discarding does not undo it.'
      : 'Your changes have not been saved.'),
    action: 'Discard',
    danger: true,
    cancel: 'Keep editing',
  }).finally(() => { question = null; });
  const isDiscarded = await question;
  // The Back button can restore the form, and what is typed then must be protected again.
  if (isDiscarded && guarded) guardEdit(guarded.form);
  return isDiscarded;
}

/** Cancel is a deliberate discard, so it asks only if a save may have taken effect. */
export const mayCancel = async () => !guarded?.isInDoubt || await mayLeave();

addEventListener('beforeunload', event => {
  if (hasUnsavedEdit()) event.preventDefault();
});
