// The view of queues: a list of their names, and one queue's counts, dead letters and form for a new job.

import { queueAddress } from './address.js';
import { send } from './api.js';
import { showDeadLetters } from './dead.js';
import { el, setText } from './dom.js';
import { showPush } from './editor.js';
import { failure } from './message.js';
import { NONE, count, duration, visible } from './text.js';
import { releaseEdit } from './unsaved.js';

/** Each queue keeps its last position in a key with this prefix. */
const HEADS = '_sequences/';
const LISTED = 100;

/** The counts cost the node a scan of the queue, so a slow answer lengthens the pause before the next. */
const PAUSE = 2000;
const PAUSE_PER_WORK = 10;

const FACTS = [
  ['Depth', status => count(status.depth)],
  ['Due', status => count(status.due)],
  ['Delayed', status => count(status.delayed)],
  ['Claimed', status => count(status.claimed)],
  ['Oldest due job', status => duration(status.oldestDueAge)],
  ['Dead letters', status => count(status.dead)],
];

/** @returns a function that shows another queue. */
export function showQueues(main, firstQueue, leaving) {
  const input = el('input', {
    name: 'queue', placeholder: 'jobs/', autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false',
  });
  const content = el('div', { class: 'queue' });
  let shown = null;
  main.append(el('section', { class: 'queues' },
    el('h1', {}, 'Queues'),
    el('form', { class: 'tools', onsubmit: submit },
      el('label', { class: 'field' }, 'The prefix of a queue', input),
      el('button', { type: 'submit', class: 'main' }, 'Show')),
    content));
  update(firstQueue);
  return update;

  function update(queue) {
    shown?.abort();
    shown = new AbortController();
    const signal = AbortSignal.any([leaving, shown.signal]);
    input.value = queue;
    content.replaceChildren();
    if (queue) showQueue(content, queue, signal);
    else showNames(content, signal);
  }

  function submit(event) {
    event.preventDefault();
    location.hash = queueAddress(input.value);
  }
}

async function showNames(place, signal) {
  try {
    const { keys, cursor } = await (await send('GET', `/_/keys?prefix=${HEADS}&limit=${LISTED}`, { signal })).json();
    const queues = keys.map(({ key }) => key.slice(HEADS.length));
    place.replaceChildren(
      queues.length === 0
        ? el('p', { class: 'empty' }, 'Nothing has been pushed yet. Enter a prefix to start a queue.')
        : el('ul', { class: 'detail names' }, queues.map(queue =>
          el('li', {}, el('a', { class: 'key', href: queueAddress(queue) }, el('bdi', {}, visible(queue)))))),
      cursor ? el('p', { class: 'hint' }, 'There are more queues. Enter a prefix to see one of them.') : '');
  } catch (error) {
    if (signal.aborted) return;
    place.replaceChildren(error.status === 403
      ? el('p', { class: 'empty' }, 'Your token cannot list the queues. Enter the prefix of one that it covers.')
      : failure(error, () => showNames(place, signal)));
  }
}

function showQueue(place, queue, signal) {
  const values = FACTS.map(() => el('dd', {}, NONE));
  const problem = el('div');
  const note = el('p', { class: 'hint', role: 'status' });
  const editor = el('div');
  const push = el('button', { type: 'button', onclick: openEditor }, 'Push a job');
  const letters = el('section', { class: 'detail revisions' });
  let wake = () => {};
  let isStale = false; // whether the user has changed the queue since the last request began
  place.append(
    el('section', { class: 'detail' },
      el('h2', { class: 'key' }, el('bdi', {}, visible(queue))),
      el('dl', { class: 'facts' }, FACTS.map(([name], at) => el('div', {}, el('dt', {}, name), values[at]))),
      problem, el('div', { class: 'actions' }, push, note), editor),
    letters);
  const showDeadCount = showDeadLetters(letters, queue, signal, refresh);
  follow();

  function refresh() {
    isStale = true;
    wake();
  }

  async function follow() {
    while (!signal.aborted) {
      const start = performance.now();
      isStale = false;
      if (!document.hidden) await readCounts();
      if (isStale) continue;
      await new Promise(resolve => {
        wake = resolve;
        setTimeout(resolve, Math.max(PAUSE, (performance.now() - start) * PAUSE_PER_WORK));
      });
    }
  }

  async function readCounts() {
    try {
      const status = await (await send('GET', `/_/queue?prefix=${encodeURIComponent(queue)}`, { signal })).json();
      FACTS.forEach(([, text], at) => setText(values[at], text(status)));
      problem.replaceChildren();
      showDeadCount(status.dead);
    } catch (error) {
      if (signal.aborted) return;
      for (const value of values) setText(value, NONE);
      problem.replaceChildren(failure(error, refresh));
    }
  }

  function openEditor() {
    push.hidden = true;
    setText(note, '');
    showPush(editor, queue, key => {
      closeEditor();
      setText(note, `Pushed ${visible(key)}.`);
      refresh();
    }, closeEditor);
  }

  function closeEditor() {
    releaseEdit();
    editor.replaceChildren();
    push.hidden = false;
    push.focus();
  }
}
