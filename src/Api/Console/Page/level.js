// One level of the tree of keys: its rows, and their sizes.

import { send } from './api.js';

const ROWS = 100;

/**
 * Lists the keys and folders directly below a prefix, or the keys at any depth that contain a text.
 * @param query `{ prefix, contains }`; the text may be empty.
 * @param cursor where the level continues; null for its beginning.
 * @returns rows `{ name, folder }`, and the cursor of the rest, or null.
 */
export async function listLevel(query, cursor, signal) {
  const rows = [];
  do {
    const page = await read({ ...query, cursor, limit: ROWS - rows.length }, signal);
    rows.push(...page.entries);
    cursor = page.cursor;
  } while (cursor && rows.length < ROWS);
  return { rows, cursor };
}

/** Adds up the sizes of the rows that listLevel has returned for the same query and cursor. */
export class Sizes {
  #query;
  #last = null;

  /** @param show gets `{ name, folder, keys, bytes, historyBytes }`, and whether these are final. */
  constructor(query, cursor, lastName, show) {
    this.#query = { ...query, cursor, sizes: true, limit: ROWS + 1 };
    Object.assign(this, { lastName, show, isDone: false });
  }

  /** The node reads every value, for a quarter of a second a page. */
  async count(pages, signal) {
    for (; pages > 0 && !this.isDone; pages--) {
      const page = await read(this.#query, signal);
      for (const entry of page.entries) this.#add(entry);
      this.#query.cursor = page.cursor;
      this.isDone ||= page.complete;
      if (this.#last) this.show(this.#last, page.complete || !this.#last.folder);
    }
  }

  #add(entry) {
    const last = this.#last;
    if (last?.name === entry.name) {
      last.keys += entry.keys;
      last.bytes += entry.bytes;
      last.historyBytes = (last.historyBytes ?? 0) + (entry.historyBytes ?? 0);
      return;
    }
    if (last) this.show(last, true);
    this.isDone ||= last?.name === this.lastName;
    this.#last = entry;
  }
}

async function read(parameters, signal) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value));
  return (await send('GET', `/_/folder?${query}`, { signal })).json();
}
