// One key: its value, type, revision and expiry, and what can be done with it.

import { heading } from './address.js';
import { RequestError, keyPath, newId, send } from './api.js';
import { openDialog } from './dialog.js';
import { el, setText } from './dom.js';
import { showEditor } from './editor.js';
import { showHistory } from './history.js';
import { breakLock, isLockKey, isSameOwner, lockOf, showLock } from './lock.js';
import { conflictTitle, failure, loading, run } from './message.js';
import { status } from './status.js';
import { bytes, count, visible } from './text.js';
import { expiryText, secondsLeft, ttlFields } from './ttl.js';
import { readValue, showValue } from './value.js';

const LOCK_CHECK = 2000;

/**
 * @param changed is called when the key was written or deleted.
 * @param focus continue there with the keyboard: what had the focus is replaced.
 */
export async function showEntry(place, key, changed, signal, focus = false) {
  const turn = place.turn = {};
  const isCurrent = () => place.turn === turn && !signal.aborted;
  const back = () => showEntry(place, key, changed, signal, true);
  // A change may end after the user has moved on, and must not replace what is shown then.
  const again = () => isCurrent() && back();
  const expired = () => showEntry(place, key, changed, signal);
  const timer = setTimeout(() => isCurrent() && place.replaceChildren(heading(key), loading('Reading …')), 150);
  try {
    const value = await readValue(key, signal);
    const context = { place, changed, again, back, expired, isCurrent };
    if (isCurrent()) place.replaceChildren(heading(key), ...value ? entry(value, context) : absent(key, context));
  } catch (error) {
    if (isCurrent()) place.replaceChildren(heading(key), failure(error, again));
  } finally {
    clearTimeout(timer);
    if (focus && isCurrent()) place.querySelector('button')?.focus();
  }
}

function absent(key, context) {
  const actions = el('div', { class: 'actions' },
    el('button', { onclick: context.again }, 'Look again'), historyButton(key, context));
  if (isLockKey(key)) followLock(key, null, actions, context);
  return [el('div', { class: 'empty' },
    el('p', {}, 'There is no such key. It was deleted, it has expired, or it was never set.'), actions)];
}

const historyButton = (key, { place, back, changed }) =>
  el('button', { onclick: () => showHistory(place, key, back, changed) }, 'History');

function entry(value, context) {
  const { place, again, back, changed } = context;
  const lock = lockOf(value);
  if (lock?.isRenewed) return lockEntry(value, lock, context);
  const expiry = el('dd', {}, expiryText(value));
  const message = el('div');
  const actions = el('div', { class: 'actions' },
    el('button', { class: 'main', onclick: () => showEditor(place, value, back, changed) }, 'Edit'),
    el('button', { onclick: () => setExpiry(value, actions, message, context) }, 'Set expiry'),
    historyButton(value.key, context),
    el('button', { onclick: () => save(value) }, 'Download'),
    el('button', { onclick: again }, 'Reload'),
    el('button', { class: 'danger', onclick: () => remove(value, actions, message, context) }, 'Delete'));
  if (value.expiresAt) tick(value, expiry, context);
  if (lock) followLock(value.key, lock, actions, context);
  return [
    lock ? showLock(lock) : '',
    el('dl', { class: 'facts' },
      fact('Type', value.type), fact('Value size', bytes(value.data.length)), fact('Revision', count(value.revision)),
      el('div', {}, el('dt', {}, 'Expires'), expiry)),
    actions, message, showValue(value),
  ];
}

function lockEntry(value, lock, context) {
  const message = el('div');
  const actions = el('div', { class: 'actions' },
    el('button', { onclick: context.again }, 'Reload'),
    lock.isHolder && el('button', {
      class: 'danger', onclick: () => breakLock(value.key, lock, actions, message, context),
    }, 'Break the lock'));
  followLock(value.key, lock, actions, context);
  return [
    showLock(lock),
    el('dl', { class: 'facts' }, fact('Type', value.type), fact('Value size', bytes(value.data.length)),
      fact('Expires', 'When it is no longer renewed')),
    actions, message, showValue(value),
  ];
}

/** Shows the key again when its owner has changed. @param lock null while the key does not exist. */
function followLock(key, lock, actions, context) {
  const isShown = () => context.isCurrent() && actions.isConnected;
  setTimeout(async () => {
    if (!isShown()) return;
    // The page has its own notice for a node that does not answer, and for a missing token.
    const isSame = status.error?.status === 401
      || await readValue(key).then(value => isSameOwner(lock, value), () => true);
    if (isSame || document.querySelector('dialog') || actions.ariaBusy) followLock(key, lock, actions, context);
    else if (isShown()) context.expired();
  }, LOCK_CHECK);
}

const fact = (name, text) => el('div', {}, el('dt', {}, name), el('dd', {}, text));

/** Counts down once a second, and reads the key again when it has expired. */
function tick(value, expiry, { isCurrent, expired }) {
  const timer = setInterval(() => {
    if (!isCurrent() || !expiry.isConnected) clearInterval(timer);
    else if (secondsLeft(value) < -2) {
      clearInterval(timer);
      expired();
    } else setText(expiry, expiryText(value));
  }, 1000);
}

async function setExpiry(value, actions, message, { again }) {
  const fields = ttlFields({ isOptional: true });
  const isConfirmed = await openDialog({
    title: 'When does the key expire?',
    content: [el('p', {}, el('bdi', { class: 'key' }, visible(value.key))),
      el('p', {}, `Current expiry: ${expiryText(value)}`), fields.element],
    action: 'Set expiry',
  });
  const ttl = fields.read();
  if (!isConfirmed || ttl === null || (ttl === 'none' && !value.expiresAt)) return;
  const id = newId();
  await change(value, actions, message, again, () =>
    send('POST', keyPath(value.key, `&op=touch&ttl=${ttl}`), { headers: headers(value, id) }));
}

async function remove(value, actions, message, { again, changed }) {
  const isConfirmed = await openDialog({
    title: 'Delete this key?',
    content: [el('p', {}, el('bdi', { class: 'key' }, visible(value.key))),
      el('p', {}, `Its value at revision ${count(value.revision)} (${bytes(value.data.length)}) is lost,`
        + ' unless the key keeps a history.')],
    action: 'Delete',
    danger: true,
  });
  if (!isConfirmed) return;
  const id = newId();
  await change(value, actions, message, again, async () => {
    await send('DELETE', keyPath(value.key), { headers: headers(value, id) });
    changed();
  });
}

const headers = (value, id) => ({ 'If-Match': `"${value.revision}"`, 'Idempotency-Key': id });

/** A change of what the user sees, and of nothing newer. */
function change(value, actions, message, again, action) {
  return run(actions, message, async () => {
    await action();
    await again();
  }, async (error, isRetry) => {
    if (!(error instanceof RequestError) || !['condition-failed', 'no-such-key'].includes(error.type)) return false;
    await openDialog({
      title: conflictTitle(isRetry),
      content: el('p', {}, `The key has changed since you read revision ${count(value.revision)}. Look at it first.`),
      action: 'Show the current value',
      cancel: null,
    });
    await again();
    return true;
  });
}

function save(value) {
  const link = el('a', {
    href: URL.createObjectURL(new Blob([value.data], { type: 'application/octet-stream' })),
    download: value.key.split('/').at(-1) || 'value',
  });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}
