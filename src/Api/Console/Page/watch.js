// The view of changes: what happens to the keys of a prefix, as it happens.

import { watchAddress } from './address.js';
import { RequestError, newId } from './api.js';
import { Changes } from './changes.js';
import { el, setText } from './dom.js';
import { events } from './events.js';
import { recall, remember } from './memory.js';
import { prefixChoice } from './prefixes.js';
import { onStatus, status } from './status.js';
import { prefixOf } from './text.js';

const PAUSE = 1500;
const WATCHING = 'Watching.';

/**
 * A browser has about six connections to a node for all its tabs, and a watch takes one. So only the tabs that were
 * used last hold theirs; the others connect for a moment after each pause, or the next page would get no answer.
 */
const HOLDERS = 3;
const GLANCE = 500;
const TAB = newId();
const tabs = new BroadcastChannel('orleanskv.watch');

/**
 * The last watch, which continues where it was when the user returns to it: the `pattern` as typed, its `changes`, the
 * id of the `last` event, the `resync` event to show once it has started over, and whether it `isPaused`.
 */
let watch = null;

/** The address of the last watch in this tab. */
export const lastWatchAddress = () => watchAddress(recall('watch') ?? '');

/** @returns a function that watches another prefix. */
export function showWatch(main, firstPattern, leaving) {
  const input = el('input', {
    name: 'prefix', placeholder: 'Every key', autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false',
  });
  const allowed = prefixChoice(input);
  const state = el('p', { class: 'hint', role: 'status' });
  const pause = el('button', { type: 'button', onclick: () => running ? stop() : start() });
  const list = el('div', { class: 'changes' });
  let running = null;
  let connection = null;
  let stateText = '';
  const newer = new Set(); // the tabs that have been used since this one was
  main.append(el('section', { class: 'watch' },
    el('h1', {}, 'Watch changes'),
    el('form', { class: 'tools', onsubmit: submit },
      el('label', { class: 'field' }, 'Keys that begin with', input), allowed.element,
      el('button', { type: 'submit', class: 'main' }, 'Watch'), pause),
    state, list));
  leaving.addEventListener('abort', () => running?.abort());
  tabs.addEventListener('message', ({ data }) => {
    newer.add(data);
    if (newer.size === HOLDERS) connection?.abort();
  }, { signal: leaving });
  document.addEventListener('visibilitychange', () => document.hidden || hold(), { signal: leaving });
  onStatus(() => say(stateText), leaving);
  update(firstPattern);
  return update;

  function update(pattern) {
    if (watch?.pattern !== pattern)
      watch = { pattern, changes: new Changes(), last: null, resync: null, isPaused: false };
    remember('watch', pattern);
    input.value = pattern;
    list.replaceChildren(...watch.changes.elements);
    if (watch.isPaused) stop();
    else start();
  }

  function submit(event) {
    event.preventDefault();
    if (input.value !== watch.pattern) location.hash = watchAddress(input.value);
    else {
      watch = null;
      update(input.value);
    }
  }

  /** The status of the node shows within seconds that it hangs, long before a heartbeat is overdue. */
  function say(text) {
    stateText = text;
    const hangs = text === WATCHING && status.error?.status === 0;
    setText(state, hangs ? 'The node does not answer. Changes appear when it is back.' : text);
  }

  function hold() {
    newer.clear();
    tabs.postMessage(TAB);
  }

  function stop(why = 'Paused. Changes appear when you continue.') {
    running?.abort();
    running = null;
    watch.isPaused = true;
    say(why);
    setText(pause, 'Continue');
  }

  function start() {
    running?.abort();
    running = new AbortController();
    watch.isPaused = false;
    setText(pause, 'Pause');
    hold();
    follow(running.signal);
  }

  /** Resumes after the last event, at this node when it is back. */
  async function follow(signal) {
    say('Connecting …');
    while (!signal.aborted) {
      connection = new AbortController();
      const connected = AbortSignal.any([signal, connection.signal]);
      const isHeld = newer.size < HOLDERS;
      try {
        if (await receive(connected, isHeld ? 0 : GLANCE)) continue;
        if (isHeld) say('The node has ended the watch. Connecting again …');
      } catch (error) {
        if (connected.aborted) continue;
        if (!(error instanceof RequestError)) throw error;
        if (!mayRetry(error)) return giveUp(error);
        if (error.type === 'watch-gone') startOver(JSON.stringify({ reason: error.message }));
        say(`${error.message} Connecting again …`);
      }
      await new Promise(resolve => { setTimeout(resolve, PAUSE); });
    }
  }

  /** @returns whether to connect again immediately. */
  async function receive(signal, glance) {
    // A history watch delivers every kept revision, and reports those that it cannot deliver.
    const parameters = { prefix: prefixOf(watch.pattern), history: true, lastEventId: watch.last };
    const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value));
    for await (const event of events(`/_/watch?${query}`, signal, glance)) {
      signal.throwIfAborted();
      say(WATCHING);
      if (event.name === 'resync') {
        // Every existing key would follow, as if it had just been set.
        startOver(event.data);
        return true;
      }
      watch.last = event.id ?? watch.last;
      if (event.name === 'ready' && watch.resync) watch.changes.add(watch.resync);
      watch.changes.add(event);
    }
    return false;
  }

  function startOver(data) {
    watch.last = null;
    watch.resync = { name: 'resync', data };
  }

  function giveUp(error) {
    const first = allowed.offer(error);
    if (first && watch.pattern === '') location.replace(watchAddress(first));
    stop(`Not watching. ${error.message}`);
  }
}

/** Any other rejection would only be repeated. */
const mayRetry = error => error.status === 0 || error.status === 429 || error.status >= 500
  || error.type === 'watch-gone';
