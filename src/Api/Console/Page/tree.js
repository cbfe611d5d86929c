// The tree of keys. Levels are loaded when they are opened, and long ones in parts.

import { el } from './dom.js';
import { Sizes, listLevel } from './level.js';
import { recall, remember } from './memory.js';
import { bytes, keyCount, visible } from './text.js';

/** Pages of sizes that are read unasked: opening the console must not read a large store. */
const FREE_PAGES = 4;

export class Tree {
  #query;
  #opened;

  /** The number of parts that are shown of each long level, by its prefix. */
  #parts;

  /** The row that the user has chosen last, as `{ path, isFolder }`; or null. */
  #current;

  /** Where to scroll once the rows are there; null afterward. */
  #scrollTop;

  #selected = null;
  #signal;
  #choose;
  #forbidden;
  #listing = new AbortController();

  /** A key whose folders are opened as they are listed. */
  #sought = null;

  /**
   * Starts where the last tree of this tab was.
   * @param choose is called with the key that the user has chosen; `forbidden` with the error of a forbidden listing.
   */
  constructor({ choose, forbidden }, signal) {
    const { query = { prefix: '', contains: '' }, opened, parts, current = null, scrollTop = 0 } = recall('tree') ?? {};
    this.#query = query;
    this.#opened = new Set(opened);
    this.#parts = new Map(parts);
    this.#current = current;
    this.#scrollTop = scrollTop;
    this.#choose = choose;
    this.#forbidden = forbidden;
    this.#signal = signal;
    this.element = el('ul', {
      class: 'tree', role: 'tree', 'aria-label': 'Keys',
      onclick: event => this.#activate(event.target.closest('[role=treeitem]')),
      onkeydown: event => this.#press(event),
      onscroll: () => this.#remember(),
    });
  }

  /** What is listed: `{ prefix, contains }`. */
  get query() {
    return this.#query;
  }

  /** The folder that the user has chosen last, or that of the chosen key; or else the prefix. */
  get folder() {
    const { path, isFolder } = this.#current ?? {};
    const item = this.#items().find(({ dataset }) => path && dataset.path === path && 'folder' in dataset === isFolder);
    const folder = isFolder ? item : item?.parentElement.closest('[role=treeitem]');
    return folder?.dataset.path ?? this.#query.prefix;
  }

  /** Lists everything again. For the same query, the old rows stay until the new ones are there. */
  async show(query = this.#query) {
    this.#listing.abort();
    const { signal } = this.#listing = new AbortController();
    if (query !== this.#query) this.#parts.clear();
    if (query !== this.#query || !this.element.firstChild) this.element.replaceChildren(note('Loading …'));
    this.#query = query;
    this.#remember();
    const rows = await this.#rows(query.prefix, null, 1);
    if (signal.aborted) return;
    this.#sought = null;
    if (rows.length === 0) rows.push(note(
      query.contains ? 'No key contains this.' : query.prefix ? 'No key begins with this.' : 'There are no keys yet.'));
    const focused = this.element.contains(document.activeElement) ? document.activeElement.dataset.path : null;
    this.element.replaceChildren(...rows);
    if (this.#scrollTop !== null) this.element.scrollTop = this.#scrollTop;
    this.#scrollTop = null;
    this.#mark();
    if (focused !== null) this.#items().find(item => item.dataset.path === focused)?.focus();
  }

  /** Marks the key and opens the folders above it. */
  async select(key) {
    this.#selected = key;
    if (key) this.#current = { path: key, isFolder: false };
    this.#mark();
    if (!key?.startsWith(this.#query.prefix) || this.element.querySelector('[aria-selected]')) return;
    this.#sought = key;
    await this.show();
  }

  /** @returns list items; an error is one too, and activating it tries again. */
  async #rows(prefix, cursor, depth, part = 1) {
    const [query, signal] = [{ ...this.#query, prefix }, AbortSignal.any([this.#signal, this.#listing.signal])];
    try {
      const level = await listLevel(query, cursor, signal);
      const rows = await Promise.all(level.rows.map(row => this.#row(row, depth > 1 ? prefix : '', depth)));
      if (rows.length > 0 && !query.contains) rows.push(this.#measure(rows, query, cursor, depth, signal));
      if (!level.cursor) return rows;
      const more = () => this.#rows(prefix, level.cursor, depth, part + 1);
      if (part < this.#parts.get(prefix)) return [...rows, ...await more()];
      return [...rows, this.#button('Show more …', depth, () => {
        this.#parts.set(prefix, part + 1);
        return more();
      })];
    } catch (error) {
      if (signal.aborted) return [];
      if (error.type === 'forbidden') this.#forbidden(error);
      return [this.#button(`${error.message} Try again`, depth, () => this.#rows(prefix, cursor, depth, part))];
    }
  }

  async #row({ name: path, folder }, parent, depth) {
    const item = el('li', {
      role: 'treeitem', tabindex: -1, 'aria-level': depth, 'data-path': path, 'data-folder': folder,
      'aria-expanded': folder ? 'false' : null,
    }, el('span', { class: 'row', title: visible(path) },
      el('bdi', {}, visible(path.slice(parent.length)) || '(empty name)'), el('small')));
    if (folder && (this.#opened.has(path) || this.#sought?.startsWith(path))) await this.#open(item);
    return item;
  }

  /** Fills in the sizes of the rows. @returns an item that appears if that takes long or fails, to continue it. */
  #measure(rows, query, cursor, depth, signal) {
    const labels = new Map(rows.map(row => [row.dataset.path, row.querySelector('small')]));
    const sizes = new Sizes(query, cursor, rows.at(-1).dataset.path, (entry, isFinal) => {
      const label = labels.get(entry.name);
      label?.replaceChildren(isFinal ? '' : '≥ ', entry.folder ? `${keyCount(entry.keys)} · ` : '', bytes(entry.bytes));
      label?.setAttribute('title', partsOf(entry));
    });
    const item = this.#button('', depth);
    item.load = async (pages = Infinity) => {
      item.hidden = true;
      const why = await sizes.count(pages, signal).then(() => '', error => `${error.message} `);
      item.firstChild.textContent = `${why}Count the rest …`;
      item.hidden = sizes.isDone || signal.aborted;
    };
    item.load(FREE_PAGES);
    return item;
  }

  /** @param list returns the rows that take its place. */
  #button(text, depth, list) {
    const item = el('li', { role: 'treeitem', tabindex: -1, 'aria-level': depth, class: 'more' },
      el('span', { class: 'row' }, text));
    item.load = async () => {
      const rows = await list();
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
    this.#remember();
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
    if ('folder' in item.dataset) this.#current = { path: item.dataset.path, isFolder: true };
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
    return [...this.element.querySelectorAll('[role=treeitem]:not([hidden])')];
  }

  /** One item of the tree takes part in the order of the Tab key. */
  #focus(item) {
    if (!item) return;
    for (const other of this.#items()) other.tabIndex = -1;
    item.tabIndex = 0;
    item.focus();
  }

  #remember() {
    if (this.#signal.aborted) return;
    remember('tree', {
      query: this.#query, opened: [...this.#opened], parts: [...this.#parts], current: this.#current,
      scrollTop: this.#scrollTop ?? this.element.scrollTop,
    });
  }

  #mark() {
    this.#remember();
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

/** What the size of a key or folder consists of: it is more than that of the values. */
function partsOf({ name, folder, bytes: total, historyBytes = 0 }) {
  const [current, nameBytes] = [total - historyBytes, new TextEncoder().encode(name).length];
  const parts = folder ? `Names and values ${bytes(current)}`
    : `Name ${bytes(nameBytes)}, value ${bytes(Math.max(0, current - nameBytes))}`;
  return historyBytes > 0 ? `${parts}, history ${bytes(historyBytes)}` : parts;
}

const note = text => el('li', { class: 'note' }, text);
