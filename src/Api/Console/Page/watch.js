// The view of changes: what happens to the keys of a prefix, as it happens.

import { keyAddress } from './address.js';
import { RequestError, newId } from './api.js';
import { el, setText } from './dom.js';
import { events } from './events.js';
import { membersOf, shortJson } from './json.js';
import { count, prefixOf, visible } from './text.js';

const KEPT = 300;
const PREVIEW = 200;
const PAUSE = 1500;
const WORDS = {
  put: ['+', 'Set'],
  delete: ['−', 'Deleted'],
  expire: ['×', 'Expired'],
  clear: ['−', 'All keys deleted'],
  resync: ['?', 'Some changes may be missing'],
};

/**
 * A browser has about six connections to a node for all its tabs, and a watch takes one. So only the tabs that were
 * used last hold theirs; the others connect for a moment after each pause, or the next page would get no answer.
 */
const HOLDERS = 3;
const GLANCE = 500;
const TAB = newId();
const tabs = new BroadcastChannel('orleanskv.watch');

export function showWatch(main, prefix, leaving) {
  const input = el('input', {
    name: 'prefix', value: prefix, placeholder: 'Every key',
    autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false',
  });
  const state = el('p', { class: 'hint', role: 'status' });
  const rows = el('tbody');
  const table = el('table', { hidden: true }, el('thead', {}, el('tr', {},
    ['Seen', 'Change', 'Key', 'Revision', 'Value'].map(name => el('th', { scope: 'col' }, name)))), rows);
  const empty = el('div', { class: 'empty' }, el('p', {}, 'Changes appear here as they happen, newest first.'));
  const pause = el('button', { type: 'button', onclick: () => running ? stop() : start() });
  let running = null;
  let connection = null;
  const newer = new Set(); // the tabs that have been used since this one was
  main.append(el('section', { class: 'watch' },
    el('h1', {}, 'Watch changes'),
    el('form', { class: 'tools', onsubmit: event => { event.preventDefault(); rows.replaceChildren(); start(); } },
      el('label', { class: 'field' }, 'Keys that begin with', input),
      el('button', { type: 'submit', class: 'main' }, 'Watch'), pause),
    state, empty, table));
  leaving.addEventListener('abort', stop);
  tabs.addEventListener('message', ({ data }) => {
    newer.add(data);
    if (newer.size === HOLDERS) connection?.abort();
  }, { signal: leaving });
  document.addEventListener('visibilitychange', () => document.hidden || hold(), { signal: leaving });
  start();

  function hold() {
    newer.clear();
    tabs.postMessage(TAB);
  }

  function stop() {
    running?.abort();
    running = null;
    setText(state, 'Paused. Changes are not shown until you continue.');
    setText(pause, 'Continue');
  }

  function start() {
    running?.abort();
    running = new AbortController();
    setText(pause, 'Pause');
    hold();
    follow(prefixOf(input.value), running.signal);
  }

  /** Resumes after the last event, at this node when it is back, so that nothing is missed. */
  async function follow(name, signal) {
    let last = null;
    setText(state, 'Connecting …');
    while (!signal.aborted) {
      connection = new AbortController();
      const connected = AbortSignal.any([signal, connection.signal]);
      const isHeld = newer.size < HOLDERS;
      try {
        const query = new URLSearchParams({ prefix: name, ...(last && { lastEventId: last }) });
        if (last) setText(state, 'Watching.');
        for await (const event of events(`/_/watch?${query}`, connected, isHeld ? 0 : GLANCE)) {
          last = event.id ?? last;
          setText(state, 'Watching.');
          if (WORDS[event.name]) add(event.name, event.data);
        }
        if (isHeld) setText(state, 'The node has ended the watch. Connecting again …');
      } catch (error) {
        if (signal.aborted) return;
        if (connected.aborted) continue;
        if (!(error instanceof RequestError)) throw error;
        if (error.type === 'watch-gone') last = null;
        setText(state, `${error.message} Connecting again …`);
        if (error.status === 401 || error.status === 403) return setText(state, error.message);
      }
      await new Promise(resolve => { setTimeout(resolve, PAUSE); });
    }
  }

  function add(name, data) {
    const [sign, word] = WORDS[name];
    const { revision, value = '', encoding, ...members } = membersOf(data);
    const key = members.key && JSON.parse(members.key);
    const text = encoding ? '(bytes)' : value.startsWith('"') ? JSON.parse(value) : shortJson(value, PREVIEW);
    rows.prepend(el('tr', { 'data-event': name },
      el('td', { class: 'time' }, new Date().toLocaleTimeString('en-GB', { timeStyle: 'long' })),
      el('td', { class: 'change' }, el('span', { 'aria-hidden': 'true' }, sign), word),
      el('td', { class: 'key' }, key && el('a', { href: keyAddress(key) }, el('bdi', {}, visible(key)))),
      el('td', { class: 'number' }, revision === undefined ? '' : count(BigInt(revision))),
      el('td', { class: 'preview' }, visible(text.length > PREVIEW ? `${text.slice(0, PREVIEW)}…` : text))));
    while (rows.childElementCount > KEPT) rows.lastChild.remove();
    table.hidden = false;
    empty.hidden = true;
  }
}
