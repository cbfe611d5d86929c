// The view of the keys: the tree on the left, one key on the right. On a phone, one of the two.

import { keyAddress } from './address.js';
import { showDeletion } from './deletion.js';
import { showCreation } from './editor.js';
import { el } from './dom.js';
import { showEntry } from './entry.js';
import { prefixOf } from './text.js';
import { Tree } from './tree.js';
import { mayLeave } from './unsaved.js';

const TYPING = 250;

/** @returns a function that shows another key. */
export function showKeys(main, key, signal) {
  const tree = new Tree(open, signal);
  const detail = el('section', { class: 'detail', 'aria-label': 'Key' });
  const search = (label, placeholder) => el('input', {
    type: 'search', placeholder, 'aria-label': label,
    autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', oninput: filter,
  });
  const [prefix, part] = [search('Prefix', 'Prefix, for example orders/'), search('Find', 'Find a part of a name')];
  const add = el('button', { class: 'main', onclick: create }, 'New key');
  const view = el('div', { class: 'keys' },
    el('section', { class: 'browser', 'aria-label': 'Browse' },
      el('div', { class: 'tools' }, prefix, part,
        el('button', { onclick: () => tree.show(), title: 'List the keys again' }, 'Refresh'),
        el('button', { onclick: remove }, 'Delete keys'),
        add),
      tree.element,
      el('small', { class: 'legend' }, 'Sizes include the names of keys and their histories.')),
    detail);
  main.append(view);
  tree.show();
  let typing;
  let shown;
  update(key);
  return update;

  /** The address may be that of the key already, while a form covers it. */
  async function open(name) {
    if (!await mayLeave()) return;
    if (location.hash === keyAddress(name)) update(name);
    else location.hash = keyAddress(name);
  }

  function update(name) {
    shown = name;
    view.dataset.shows = name ? 'detail' : 'browser';
    tree.select(name || null);
    if (name) showEntry(detail, name, () => tree.show(), signal);
    else detail.replaceChildren(el('div', { class: 'empty' },
      el('h1', {}, 'Choose a key'),
      el('p', {}, 'Open a folder, or enter the beginning of a key. Slashes and colons in keys make folders.')));
  }

  function filter() {
    clearTimeout(typing);
    typing = setTimeout(() => tree.show({ prefix: prefixOf(prefix.value), contains: part.value }), TYPING);
  }

  async function remove() {
    if (!await mayLeave()) return;
    view.dataset.shows = 'detail';
    tree.select(null);
    // A delete ignores the search, so it must not offer a folder of which the tree shows only a part.
    showDeletion(detail, part.value ? '' : tree.folder, () => tree.show(), () => update(shown));
  }

  async function create() {
    if (!await mayLeave()) return;
    view.dataset.shows = 'detail';
    tree.select(null);
    const created = name => {
      tree.show();
      open(name);
    };
    const cancelled = () => {
      update(shown);
      add.focus();
    };
    showCreation(detail, prefix.value, created, cancelled);
  }
}
