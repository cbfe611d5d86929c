// The form that deletes a prefix or a range.

import { application, newId, send } from './api.js';
import { openDialog } from './dialog.js';
import { el } from './dom.js';
import { Refusal, run } from './message.js';
import { keyCount, prefixOf, visible } from './text.js';

const FIELDS = [
  ['prefix', 'Prefix', 'that begins with'], ['from', 'From this key (optional)', 'from'],
  ['to', 'Below this key (optional)', 'below'],
];

/** Leaving the form ends the delete after its current step. */
export function showDeletion(place, prefix, changed, close) {
  const [progress, failures] = [el('p', { role: 'status' }), el('div')];
  let unanswered = null;
  const start = el('span', {}, el('button', { type: 'submit', class: 'danger' }, 'Delete …'));
  const form = el('form', { class: 'editor', onsubmit: submit },
    el('h1', {}, 'Delete keys'),
    el('p', {}, 'This is not atomic: keys are deleted one by one, and a key that is written meanwhile may remain. '
      + 'Closing this form stops the delete; you can repeat it.'),
    FIELDS.map(([name, label]) => el('label', { class: 'field' }, el('span', {}, label),
      el('input', { name, autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' }))),
    progress, failures,
    el('div', { class: 'actions' }, start, el('button', { type: 'button', onclick: close }, 'Close')));
  // An input drops line breaks, and what is left would name other keys.
  form.elements.prefix.value = /[\r\n]/.test(prefix) ? '' : prefix.replace(/\*$/, '**');
  place.turn = {};
  place.replaceChildren(form);
  form.elements.prefix.focus();

  function submit(event) {
    event.preventDefault();
    run(start, failures, async () => {
      const fields = new FormData(form);
      fields.set('prefix', prefixOf(fields.get('prefix')));
      const range = Object.fromEntries([...fields].filter(([, value]) => value));
      if (!range.prefix && !(range.from && range.to)) throw new Refusal('Enter a prefix, or both ends of a range.');
      if (await confirm(range)) await remove(range).finally(changed);
    });
  }

  async function remove(range) {
    let [deleted, cursor] = [0, ''];
    progress.textContent = 'Deleting …';
    // Once a retry of the lost step is answered, its first attempt can no longer delete later writes.
    if (JSON.stringify(unanswered?.range) === JSON.stringify(range)) deleted = (await sendStep(unanswered)).deleted;
    while (cursor !== null && form.isConnected) {
      const step = await sendStep({ range, cursor, id: newId() });
      [deleted, cursor] = [deleted + step.deleted, step.cursor];
      progress.textContent = `Deleted ${keyCount(deleted)}${cursor ? ' so far' : ''}.`;
    }
  }

  async function sendStep(step) {
    unanswered = step;
    const query = new URLSearchParams({ ...step.range, cursor: step.cursor });
    const response = await send('POST', `/_/delete?${query}`, { headers: { 'Idempotency-Key': step.id } });
    unanswered = null;
    return response.json();
  }
}

const confirm = range => openDialog({
  title: application ? `Delete keys of the application ${application}?` : 'Delete these keys?',
  content: el('p', {}, 'Every key',
    FIELDS.flatMap(([name, , words]) => range[name] ? [` ${words} `, el('code', {}, visible(range[name]))] : []),
    ' is deleted. Only a backup can bring them back.'),
  action: 'Delete', danger: true,
});
