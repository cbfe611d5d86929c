// The view of the keys: the tree on the left, one key on the right. On a phone, one of the two.

import { keyAddress } from './address.js';
import { deletions, showDeletion } from './deletion.js';
import { showCreation } from './editor.js';
import { el } from './dom.js';
import { showEntry } from './entry.js';
import { prefixChoice } from './prefixes.js';
import { patternOf, prefixOf } from './text.js';
import { Tree } from './tree.js';
import { mayLeave } from './unsaved.js';

const TYPING = 250;

/** @returns a function that shows another key. */
export function showKeys(main, key, signal) {
  const tree = new Tree({ choose: open, forbidden }, signal);
  const detail = el('section', { class: 'detail', 'aria-label': 'Key' });
  const search = (label, placeholder) => el('input', {
    type: 'search', placeholder, 'aria-label': label,
    autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', oninput: filter,
  });
  const [prefix, part] = [search('Prefix', 'Prefix, for example orders/'), search('Find', 'Find a part of a name')];
  const allowed = prefixChoice(prefix);
  const add = el('button', { class: 'main', onclick: create }, 'New key');
  const view = el('div', { class: 'keys' },
    el('section', { class: 'browser', 'aria-label': 'Browse' },
      el('div', { class: 'tools' }, prefix, allowed.element, part,
        el('button', { onclick: () => tree.show(), title: 'List the keys again' }, 'Refresh'),
        el('button', { onclick: remove }, 'Delete keys'),
        add),
      tree.element,
      el('small', { class: 'legend' }, 'Sizes include the names of keys and their histories.')),
    detail);
  main.append(view);
  prefix.value = patternOf(tree.query.prefix);
  part.value = tree.query.contains;
  deletions.addEventListener('end', () => tree.show(), { signal });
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
    typing = setTimeout(list, TYPING);
  }

  function list() {
    tree.show({ prefix: prefixOf(prefix.value), contains: part.value });
  }

  /** A token that is limited to some keys starts at its prefix, unless the user is about to type another. */
  function forbidden(error) {
    const first = allowed.offer(error);
    if (!first || prefix.value !== '' || document.activeElement === prefix) return;
    prefix.value = first;
    list();
  }

  async function remove() {
    if (!await mayLeave()) return;
    view.dataset.shows = 'detail';
    tree.select(null);
    // A delete ignores the search, so it must not offer a folder of which the tree shows only a part.
    showDeletion(detail, part.value ? '' : tree.folder, () => update(shown));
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
    // The prefix may end in the middle of a name, and a field drops line breaks.
    const folder = /[\r\n]/.test(tree.folder) ? '' : tree.folder.replace(/[^/:]*$/, '');
    showCreation(detail, folder, created, cancelled);
  }
}
