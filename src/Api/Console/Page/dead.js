// The dead letters of a queue, each with buttons to retry and to delete it.

import { newId, send } from './api.js';
import { openDialog } from './dialog.js';
import { el, setText } from './dom.js';
import { itemsOf, membersOf } from './json.js';
import { failure, run } from './message.js';
import { count, time, visible } from './text.js';
import { previewOf } from './value.js';

const PAGE = 50;

/**
 * Rows never move by themselves, or a click could retry another job than the user meant.
 * @param changed is called after a dead letter was retried or deleted.
 * @returns a function that takes the current number of dead letters, and offers to show those that are missing.
 */
export function showDeadLetters(place, queue, signal, changed) {
  const query = `prefix=${encodeURIComponent(queue)}`;
  const rows = el('tbody');
  const table = el('table', { hidden: true }, el('thead', {}, el('tr', {},
    ['Job', 'Attempts', 'Dead since', 'Value', ''].map(name => el('th', { scope: 'col' }, name)))), rows);
  const state = el('p', { class: 'hint', role: 'status' }, 'Loading …');
  const more = el('button', { type: 'button', hidden: true, onclick: load }, 'Show more');
  const message = el('div');
  let cursor = null;
  let isLoading = false;
  place.append(el('h2', {}, 'Dead letters'), table, message, el('div', { class: 'actions' }, more, state));
  load();
  return total => {
    if (isLoading || total <= rows.childElementCount) return;
    if (rows.childElementCount === 0) load();
    else more.hidden = false;
  };

  /** Appends the next page, or starts again after the last one. */
  async function load() {
    if (isLoading) return;
    isLoading = true;
    try {
      const after = cursor ? `&cursor=${encodeURIComponent(cursor)}` : '';
      const page = membersOf(await (await send('GET', `/_/dead?${query}&limit=${PAGE}${after}`, { signal })).text());
      if (!cursor) rows.replaceChildren();
      rows.append(...itemsOf(page.jobs).map(letter => rowOf(membersOf(letter))));
      cursor = JSON.parse(page.cursor ?? 'null');
      more.hidden = !cursor;
      message.replaceChildren();
      say('');
    } catch (error) {
      if (signal.aborted) return;
      setText(state, '');
      message.replaceChildren(failure(error, load));
    } finally {
      isLoading = false;
    }
  }

  function say(text) {
    table.hidden = rows.childElementCount === 0;
    setText(state, text || (table.hidden && !cursor ? 'There are none.' : ''));
  }

  function rowOf(members) {
    const name = visible(JSON.parse(members.key));
    const letter = `${query}&id=${encodeURIComponent(JSON.parse(members.id))}`;
    const row = el('tr', {},
      el('td', { class: 'key' }, el('bdi', {}, name)),
      el('td', { class: 'number' }, count(Number(members.attempts))),
      el('td', { class: 'time' }, time(new Date(JSON.parse(members.diedAt)))),
      el('td', { class: 'preview' }, previewOf(members)),
      el('td', {}, el('div', { class: 'actions' },
        el('button', { type: 'button', onclick: retry }, 'Retry'),
        el('button', { type: 'button', class: 'danger', onclick: remove }, 'Delete'))));
    return row;

    function retry() {
      return change('POST', `/_/dead/retry?${letter}`, `${name} is back in the queue.`);
    }

    async function remove() {
      const isConfirmed = await openDialog({
        title: 'Delete this dead letter?',
        content: el('p', {}, 'The job ', el('bdi', { class: 'key' }, name), ' will never be done.'),
        action: 'Delete',
        danger: true,
      });
      if (isConfirmed) await change('DELETE', `/_/dead?${letter}`, `${name} was deleted.`);
    }

    function change(method, path, done) {
      const headers = { 'Idempotency-Key': newId() };
      return run(row, message, async () => {
        await send(method, path, { headers });
        drop(done);
      }, error => {
        if (error.status === 404) drop(`${name} has already been retried or deleted.`);
        return error.status === 404;
      });
    }

    function drop(why) {
      row.remove();
      say(why);
      changed();
    }
  }
}
