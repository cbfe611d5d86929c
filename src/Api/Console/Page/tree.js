// The tree of keys. Levels are loaded when they are opened, and long ones in parts.

import { el } from './dom.js';
import { foldersOf, listLevel } from './level.js';
import { visible } from './text.js';

export class Tree {
  #opened = new Set();
  #prefix = '';
  #selected = null;
  #signal;
  #choose;
  #turn = 0;

  /** @param choose is called with the key that the user has chosen. */
  constructor(choose, signal) {
    this.#choose = choose;
    this.#signal = signal;
    this.element = el('ul', {
      class: 'tree', role: 'tree', 'aria-label': 'Keys',
      onclick: event => this.#activate(event.target.closest('[role=treeitem]')),
      onkeydown: event => this.#press(event),
    });
  }

  /** Lists everything again. The old rows stay until the new ones are there. */
  async show(prefix = this.#prefix) {
    const turn = ++this.#turn;
    this.#prefix = prefix;
    if (!this.element.firstChild) this.element.append(note('Loading …'));
    const rows = await this.#rows(prefix, null, 1);
    if (turn !== this.#turn) return;
    if (rows.length === 0) rows.push(note(prefix ? 'No key begins with this.' : 'There are no keys yet.'));
    const focused = this.element.contains(document.activeElement) ? document.activeElement.dataset.path : null;
    this.element.replaceChildren(...rows);
    this.#mark();
    if (focused !== null) this.#items().find(item => item.dataset.path === focused)?.focus();
  }

  /** Marks the key and opens the folders above it. */
  async select(key) {
    this.#selected = key;
    let isNew = false;
    for (const folder of foldersOf(key ?? '').filter(path => path.length > this.#prefix.length)) {
      isNew ||= !this.#opened.has(folder);
      this.#opened.add(folder);
    }
    if (isNew && key.startsWith(this.#prefix)) await this.show();
    else this.#mark();
  }

  /** @returns list items; an error is one too, and activating it tries again. */
  async #rows(prefix, cursor, depth) {
    try {
      const level = await listLevel(prefix, cursor, this.#signal);
      const rows = await Promise.all(level.rows.map(row => this.#row(row, depth)));
      if (level.cursor) rows.push(this.#button('Show more …', prefix, level.cursor, depth));
      return rows;
    } catch (error) {
      if (this.#signal.aborted) return [];
      return [this.#button(`${error.message} Try again`, prefix, cursor, depth)];
    }
  }

  async #row({ path, name, isFolder }, depth) {
    const item = el('li', {
      role: 'treeitem', tabindex: -1, 'aria-level': depth, 'data-path': path, 'data-folder': isFolder,
      'aria-expanded': isFolder ? 'false' : null,
    }, el('span', { class: 'row', title: visible(path) }, el('bdi', {}, visible(name) || '(empty name)')));
    if (isFolder && this.#opened.has(path)) await this.#open(item);
    return item;
  }

  #button(text, prefix, cursor, depth) {
    const item = el('li', { role: 'treeitem', tabindex: -1, 'aria-level': depth, class: 'more' },
      el('span', { class: 'row' }, text));
    item.load = async () => {
      const rows = await this.#rows(prefix, cursor, depth);
      const hadFocus = item === document.activeElement;
      item.replaceWith(...rows);
      this.#mark();
      if (hadFocus) rows[0]?.focus();
    };
    return item;
  }

  async #open(item) {
    const { path } = item.dataset;
    this.#opened.add(path);
    item.setAttribute('aria-expanded', 'true');
    const group = el('ul', { role: 'group' }, note('Loading …'));
    item.append(group);
    group.replaceChildren(...await this.#rows(path, null, Number(item.ariaLevel) + 1));
  }

  #close(item) {
    this.#opened.delete(item.dataset.path);
    item.setAttribute('aria-expanded', 'false');
    item.querySelector('ul')?.remove();
  }

  async #activate(item) {
    if (!item) return;
    this.#focus(item);
    if (item.load) await item.load();
    else if (!('folder' in item.dataset)) this.#choose(item.dataset.path);
    else if (item.ariaExpanded === 'true') this.#close(item);
    else await this.#open(item);
    this.#mark();
  }

  /** The keys of the tree pattern of WAI-ARIA. */
  #press(event) {
    const items = this.#items();
    const item = event.target.closest('[role=treeitem]');
    const at = items.indexOf(item);
    const isOpen = item?.ariaExpanded === 'true';
    const moves = {
      ArrowDown: () => this.#focus(items[at + 1]),
      ArrowUp: () => this.#focus(items[at - 1]),
      Home: () => this.#focus(items[0]),
      End: () => this.#focus(items.at(-1)),
      ArrowRight: () => item.ariaExpanded === 'false' ? this.#activate(item) : isOpen && this.#focus(items[at + 1]),
      ArrowLeft: () => isOpen ? this.#activate(item) : this.#focus(item.parentElement.closest('[role=treeitem]')),
      Enter: () => this.#activate(item),
      ' ': () => this.#activate(item),
    };
    if (at < 0 || !moves[event.key] || event.ctrlKey || event.altKey || event.metaKey) return;
    event.preventDefault();
    moves[event.key]();
  }

  #items() {
    return [...this.element.querySelectorAll('[role=treeitem]')];
  }

  /** One item of the tree takes part in the order of the Tab key. */
  #focus(item) {
    if (!item) return;
    for (const other of this.#items()) other.tabIndex = -1;
    item.tabIndex = 0;
    item.focus();
  }

  #mark() {
    const items = this.#items();
    for (const item of items) {
      const isKey = !('folder' in item.dataset); // a key may have the name of a folder
      if (isKey && item.dataset.path === this.#selected) item.setAttribute('aria-selected', 'true');
      else item.removeAttribute('aria-selected');
    }
    if (items.some(item => item.tabIndex === 0)) return;
    const first = items.find(item => item.ariaSelected === 'true') ?? items[0];
    if (first) first.tabIndex = 0;
  }
}

const note = text => el('li', { class: 'note' }, text);
