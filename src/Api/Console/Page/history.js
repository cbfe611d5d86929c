// The history of a key: its revisions, how one differs from the current value, and a revert to it.

import { heading } from './address.js';
import { keyPath, newId, send } from './api.js';
import { openDialog } from './dialog.js';
import { showDiff } from './diff.js';
import { el } from './dom.js';
import { request } from './editor.js';
import { itemsOf, membersOf, shortJson } from './json.js';
import { lockOf } from './lock.js';
import { Refusal, conflictTitle, failure, loading, run } from './message.js';
import { NONE, count, time, visible } from './text.js';
import { expiryQuery, expiryText, hasExpired } from './ttl.js';
import { linesOf, readValue } from './value.js';

const PREVIEW = 80;
const WORDS = { put: 'Set', delete: 'Deleted', expire: 'Expired' };
const EXPIRED = 'This value has expired, so it cannot be brought back.';
const OF_LOCK = 'The key belongs to a lock, which a revert neither takes away nor gives back.';

/** Its chunks are other keys, which a revert would not bring back. */
const LARGE_STATE = 'application/vnd.orleanskv.state';

/** @param back shows the key again; `changed` is called after a revert. */
export async function showHistory(place, key, back, changed) {
  const turn = place.turn = {};
  // A revert may end after the user has moved on, and must not replace what is shown then.
  const again = () => place.turn === turn && showHistory(place, key, back, changed);
  const close = () => place.turn === turn && back();
  const show = content => place.turn === turn && place.replaceChildren(heading(key),
    el('div', { class: 'actions' },
      el('button', { onclick: close }, 'Back to the key'), el('button', { onclick: again }, 'Reload')),
    content);
  show(loading('Reading …'));
  try {
    show(list(await readHistory(key), { key, again, close, changed, reverts: new Map() }));
  } catch (error) {
    show(failure(error, again));
  }
}

/** Not by JSON.parse, which would round long numbers. */
async function readHistory(key) {
  const response = await send('GET', `/_/history?name=${encodeURIComponent(key)}`);
  const { revisions, cut, detail } = membersOf(await response.text());
  return {
    revisions: itemsOf(revisions).map(membersOf).map(members => ({
      revision: BigInt(members.revision),
      kind: JSON.parse(members.kind),
      time: members.time && new Date(JSON.parse(members.time)),
      preview: previewOf(members),
    })),
    cut: JSON.parse(cut),
    detail: JSON.parse(detail),
  };
}

function previewOf({ value = '', encoding }) {
  const text = encoding ? '(bytes)' : value.startsWith('"') ? JSON.parse(value) : shortJson(value, PREVIEW);
  return visible(text.length > PREVIEW ? `${text.slice(0, PREVIEW)}…` : text);
}

function list({ revisions, cut, detail }, context) {
  const hint = cut === 'no-policy' ? `${detail} An admin sets a policy with 'kv history keep'.` : detail;
  if (revisions.length === 0) return el('p', { class: 'empty' }, hint);
  const [current] = revisions;
  const comparison = el('div', { class: 'comparison' });
  const choose = at => {
    for (const [index, row] of rows.entries()) row.ariaCurrent = index === at ? 'true' : null;
    compare(comparison, revisions[at], current, context);
  };
  const rows = revisions.map((one, at) => el('tr', {},
    el('td', {}, count(one.revision)), el('td', { class: 'time' }, one.time ? time(one.time) : NONE),
    el('td', {}, WORDS[one.kind]),
    el('td', { class: 'preview' }, one.preview),
    el('td', {}, at === 0 ? 'Current' : el('button', {
      onclick: () => choose(at), 'aria-label': `Compare revision ${one.revision}`,
    }, 'Compare'))));
  if (revisions.length > 1) choose(1);
  return el('section', { class: 'history' },
    el('div', { class: 'revisions' }, el('table', {},
      el('thead', {}, el('tr', {},
        ['Revision', 'Time', 'Change', 'Value', 'Difference'].map(name => el('th', { scope: 'col' }, name)))),
      el('tbody', {}, rows))),
    el('p', { class: 'hint' }, hint), comparison);
}

/** Reads both values as bytes, so that a revert stores exactly what was there. */
async function compare(place, old, current, context) {
  const turn = place.turn = {};
  place.replaceChildren(loading('Reading …'));
  const read = async ({ kind, revision }) => kind !== 'put' ? null
    : await readValue(context.key, undefined, revision) ?? Promise.reject(new Error('The history is gone.'));
  try {
    const [before, after] = await Promise.all([read(old), read(current)]);
    if (place.turn !== turn) return;
    place.replaceChildren(
      el('h2', {}, `From revision ${count(old.revision)} to the current one`),
      before && after && before.type !== after.type ? el('p', {}, `The type was ${before.type}.`) : '',
      showDiff(before ? linesOf(before) : [], after ? linesOf(after) : []),
      ...revertAction(old.revision, before, after, context));
  } catch (error) {
    if (place.turn === turn) place.replaceChildren(failure(error, context.again));
  }
}

/** @param before, after the old and the current value; null for a deletion. */
function revertAction(revision, before, after, context) {
  // A second click is a retry, even after another comparison, so each revision keeps its button and its id.
  if (context.reverts.has(revision)) return context.reverts.get(revision);
  const why = !before && !after ? 'The key is deleted now, as it was then.'
    : hasExpired(before) ? EXPIRED
      : before?.type === LARGE_STATE ? 'A large grain state can be brought back only from a backup.'
        : [before, after].some(value => value && lockOf(value)?.isClaim) ? OF_LOCK
          : null;
  if (why) return [el('p', { class: 'hint' }, why)];
  const message = el('div');
  const id = newId();
  const actions = el('div', { class: 'actions' }, el('button', {
    class: 'main', onclick: () => revert(id, revision, before, after, actions, message, context),
  }, `Revert to revision ${count(revision)}`));
  context.reverts.set(revision, [actions, message]);
  return [actions, message];
}

/** What a revert to a value changes besides its bytes. @param after the current value, or null. */
const sideEffects = (before, after) => [
  after && before.type !== after.type && `The type changes from ${after.type} to ${before.type}.`,
  before.expiresAt ? `The expiry of that revision returns. Expires: ${expiryText(before)}.`
    : after?.expiresAt && 'The current expiry is removed, so the key never expires.',
].filter(Boolean).map(text => el('p', {}, text));

/** Replaces what the user sees, and nothing newer. */
async function revert(id, revision, before, after, actions, message, { key, again, close, changed }) {
  const isConfirmed = await openDialog({
    title: `Revert to revision ${count(revision)}?`,
    content: [el('p', {}, el('bdi', { class: 'key' }, visible(key))),
      el('p', {}, before ? 'The old value is stored as a new revision.' : 'The key is deleted, as it was then.'),
      ...before ? sideEffects(before, after) : []],
    action: 'Revert',
  });
  if (!isConfirmed) return;
  const unchanged = after ? { 'If-Match': `"${after.revision}"` } : { 'If-None-Match': '*' };
  const headers = { ...unchanged, 'Idempotency-Key': id };
  await run(actions, message, async () => {
    if (before) {
      const { body, type, query } = request(before);
      // Storing a value that has expired in the meantime would delete the key.
      const check = () => { if (hasExpired(before)) throw new Refusal(EXPIRED); };
      const path = keyPath(key, query + expiryQuery(before));
      await send('PUT', path, { body, headers: { ...headers, 'Content-Type': type }, check });
    } else await send('DELETE', keyPath(key), { headers });
    changed();
    await close();
  }, async (error, isRetry) => {
    if (!['condition-failed', 'no-such-key'].includes(error.type)) return false;
    await openDialog({
      title: conflictTitle(isRetry),
      content: el('p', {}, 'The key has changed since you read its history. Look at it first.'),
      action: 'Show the history',
      cancel: null,
    });
    await again();
    return true;
  });
}
