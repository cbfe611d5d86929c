// The keys of a lock (docs/locks.md). Their owners renew them every few seconds, so neither their expiry nor their
// revision means what it does for other keys.

import { RequestError, keyPath, newId, send } from './api.js';
import { openDialog } from './dialog.js';
import { el } from './dom.js';
import { jsonError, membersOf } from './json.js';
import { run } from './message.js';
import { count, visible } from './text.js';
import { readValue } from './value.js';

const KEY = /^locks\/(.+)\/(?:(holder)|waiter-\d{19})$/s;

/** A renewal between the read and the delete is rare, and several in a row mean that something else writes. */
const ATTEMPTS = 5;

/** Whether a key has the name of a lock's holder, or of a place in its queue. */
export const isLockKey = key => KEY.test(key);

/** @returns null if the value is neither the holder of a lock nor a place in its queue. */
export function lockOf(value) {
  const [, name, isHolder] = KEY.exec(value.key) ?? [];
  if (name === undefined) return null;
  const members = /^\s*\{/.test(value.text) && jsonError(value.text) === null ? membersOf(value.text) : {};
  const isRecord = members.id !== undefined && /^\s*"/.test(members.value);
  return {
    name,
    isHolder: Boolean(isHolder),
    isRenewed: Boolean(value.expiresAt),
    // Whether a lock client wrote the value, as opposed to data that only has such a key.
    isClaim: Boolean(value.expiresAt) && (!isHolder || isRecord),
    // Any other value holds the lock too.
    holder: isRecord ? JSON.parse(members.value) : value.text ?? '(bytes)',
    id: isRecord ? members.id : value.data.join(),
    token: isRecord && /^\s*\d+\s*$/.test(members.token) ? BigInt(members.token) : value.revision,
  };
}

/** Whether a key that was read again still belongs to the same owner, or still to none if `lock` is null. */
export const isSameOwner = (lock, value) => (value && lockOf(value).id) === (lock && lock.id);

export const showLock = ({ name, isHolder, holder, token }) => el('p', { class: 'lock' }, isHolder
  ? ['The lock ', named(name), ' is held by ', named(shortened(holder)), `, with the token ${count(token)}.`]
  : ['A client waits for the lock ', named(name), '. It keeps this place in the queue until it has the lock.']);

/** Deletes the key of the holder that the user has seen, however often it was renewed since. */
export async function breakLock(key, lock, actions, message, { again, changed }) {
  const isConfirmed = await openDialog({
    title: 'Break this lock?',
    content: [showLock(lock),
      el('p', {}, 'The next client gets the lock immediately. The holder may keep working until it notices the loss.')],
    action: 'Break the lock',
    danger: true,
  });
  if (!isConfirmed) return;
  await run(actions, message, async () => {
    if (!await tryBreak(key, lock)) await openDialog({
      title: 'This holder no longer has the lock',
      content: el('p', {}, 'The lock is now free, or has another holder who keeps it.'),
      action: 'Show the lock',
      cancel: null,
    });
    changed();
    await again();
  });
}

async function tryBreak(key, lock) {
  for (let attempt = 1; ; attempt++) {
    const current = await readValue(key);
    if (!isSameOwner(lock, current)) return false;
    try {
      const headers = { 'If-Match': `"${current.revision}"`, 'Idempotency-Key': newId() };
      await send('DELETE', keyPath(key), { headers });
      return true;
    } catch (error) {
      const hasChanged = error instanceof RequestError && ['condition-failed', 'no-such-key'].includes(error.type);
      if (!hasChanged || attempt === ATTEMPTS) throw error;
    }
  }
}

const named = text => el('bdi', { class: 'key' }, visible(text));

const shortened = text => text.length > 200 ? `${text.slice(0, 200)}…` : text;
