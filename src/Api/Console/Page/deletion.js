// Deletes a prefix or a range: the form, and the delete itself, which continues when the form is closed.

import { application, newId, send } from './api.js';
import { openDialog } from './dialog.js';
import { el, setText } from './dom.js';
import { recall, remember } from './memory.js';
import { Refusal, failure } from './message.js';
import { keyCount, patternOf, prefixOf, visible } from './text.js';

const FIELDS = [
  ['prefix', 'Prefix', 'that begins with'], ['from', 'From this key (optional)', 'from'],
  ['to', 'Below this key (optional)', 'below'],
];

/** Dispatches 'end' when a delete has finished or stopped. */
export const deletions = new EventTarget();

/**
 * The last delete, or null: its `range`, the keys `deleted` so far, the `step` that has no response yet, its `state`
 * (running, stopping, stopped or done), and `why` it has stopped.
 */
let job = recall('deletion');
if (job) Object.assign(job, { state: 'stopped', why: 'The page was left.' });

/** The form shows the progress while it is open, and a bar above every view otherwise. */
const inForm = report();
const inBar = report();
document.getElementById('deletion').append(inBar.element);
show();

const isRunning = () => job?.state === 'running' || job?.state === 'stopping';

addEventListener('beforeunload', event => {
  if (isRunning()) event.preventDefault();
});

export function showDeletion(place, prefix, close) {
  const refusal = el('div');
  const form = el('form', { class: 'editor deletion', onsubmit: submit },
    el('h1', {}, 'Delete keys'),
    el('p', {}, 'This is not atomic: keys are deleted one by one, and a key that is written meanwhile may remain.'),
    FIELDS.map(([name, label]) => el('label', { class: 'field' }, el('span', {}, label),
      el('input', { name, autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' }))),
    inForm.element, refusal,
    el('div', { class: 'actions' },
      el('button', { type: 'submit', class: 'danger' }, 'Delete …'),
      el('button', { type: 'button', onclick: close }, 'Close')));
  form.elements.prefix.value = patternOf(prefix);
  if (job?.state === 'done') dismiss();
  place.turn = {};
  place.replaceChildren(form);
  form.elements.prefix.focus();

  function submit(event) {
    event.preventDefault();
    const fields = new FormData(form);
    fields.set('prefix', prefixOf(fields.get('prefix')));
    const range = Object.fromEntries([...fields].filter(([, value]) => value));
    const why = isRunning() ? 'Another delete is in progress. Wait for it, or stop it.'
      : !range.prefix && !(range.from && range.to) ? 'Enter a prefix, or both ends of a range.'
        : null;
    refusal.replaceChildren(...why ? [failure(new Refusal(why))] : []);
    if (!why) remove(range);
  }
}

async function remove(range) {
  if (!await confirm(range) || isRunning()) return;
  const isRetry = job?.state === 'stopped' && JSON.stringify(job.range) === JSON.stringify(range);
  job = { ...isRetry ? job : { range, deleted: 0, step: null }, state: 'running', why: '' };
  try {
    // Once a retry of the lost step is answered, its first attempt can no longer delete later writes.
    if (job.step) await sendStep(job.step);
    let cursor = null;
    do cursor = await sendStep({ cursor, id: newId() });
    while (cursor !== null && job.state === 'running');
    job.state = cursor === null ? 'done' : 'stopped';
  } catch (error) {
    Object.assign(job, { state: 'stopped', why: error.message });
    // A retry of such a step would only be rejected again.
    if (error.type === 'outcome-forgotten' || (error.status >= 400 && error.status < 500)) job.step = null;
  }
  show();
  deletions.dispatchEvent(new Event('end'));
}

/** @returns the cursor of the next step; null after the last one. */
async function sendStep(step) {
  job.step = step;
  show();
  const query = new URLSearchParams({ ...job.range, ...step.cursor && { cursor: step.cursor } });
  const response = await send('POST', `/_/delete?${query}`, { headers: { 'Idempotency-Key': step.id } });
  const { deleted, cursor } = await response.json();
  job.deleted += deleted;
  job.step = null;
  return cursor;
}

function stop() {
  job.state = 'stopping';
  show();
}

function dismiss() {
  job = null;
  show();
}

function show() {
  remember('deletion', job?.state === 'done' ? null : job);
  inForm.update(job);
  // The bar does not repeat a result that the form has shown.
  inBar.update(job?.state === 'done' && inForm.element.isConnected ? null : job);
}

/** The elements stay and only their texts change, so that no click misses its button. */
function report() {
  const [what, progress] = [el('p'), el('p', { role: 'status' })];
  const button = (label, onclick) => el('button', { type: 'button', onclick }, label);
  const stopButton = button('Stop', stop);
  const retryButton = button('Try again', () => remove(job.range));
  const dismissButton = button('Dismiss', dismiss);
  const element = el('div', { class: 'progress' },
    what, progress, el('div', { class: 'actions' }, stopButton, retryButton, dismissButton));
  return { element, update };

  function update(shown) {
    element.hidden = !shown;
    if (!shown) return;
    what.replaceChildren('Delete every key', ...wordsOf(shown.range));
    setText(progress, progressOf(shown));
    stopButton.hidden = shown.state !== 'running';
    retryButton.hidden = shown.state !== 'stopped';
    dismissButton.hidden = shown.state !== 'stopped' && shown.state !== 'done';
  }
}

function progressOf({ state, deleted, why }) {
  if (state === 'done') return `Deleted ${keyCount(deleted)}.`;
  if (state !== 'stopped') return `${state === 'running' ? 'Deleting' : 'Stopping'} … ${keyCount(deleted)} so far.`;
  return `Not finished: stopped after ${why ? 'at least ' : ''}${keyCount(deleted)}, and the rest may remain. ${why}`;
}

function wordsOf(range) {
  return FIELDS.flatMap(([name, , words]) =>
    range[name] ? [` ${words} `, el('bdi', { class: 'key' }, visible(range[name]))] : []);
}

const confirm = range => openDialog({
  title: application ? `Delete keys of the application ${application}?` : 'Delete these keys?',
  content: [el('p', {}, 'Every key', wordsOf(range), ' is deleted.'),
    el('p', {}, 'A key that keeps a history can be brought back from it. Any other key needs a backup.')],
  action: 'Delete', danger: true,
});
