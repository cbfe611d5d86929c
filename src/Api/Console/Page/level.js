// One level of the tree of keys. Keys are paths, but the node lists them flat, in order.

import { send } from './api.js';

const ROWS = 100;
const MOST = 100;
const FEWEST = 4;

/** Sorts after every other character, so that a page after it begins behind a folder. */
const LAST = '\u{10FFFF}';

/** A slash, or a colon as Redis clients use it: not one in a time of day, nor the second of two separators. */
const SEPARATOR = /\/|(?<!^|[/:]|(?:\dT|\d )\d\d(?::\d\d)?):/g;

/** The folders that a key is in, outermost first. Each depends only on itself, so all keys below it agree on it. */
export const foldersOf = key => Array.from(key.matchAll(SEPARATOR), ({ index }) => key.slice(0, index + 1));

/**
 * Lists the keys and folders directly below a prefix. Of a folder only the first page is read, because the next
 * one begins behind it: a folder of a million keys costs as much as one of a hundred.
 * @param cursor where the level continues; null for its beginning.
 * @returns rows `{ name, path, isFolder }`, and the cursor of the rest, or null.
 */
export async function listLevel(prefix, cursor, signal) {
  const rows = [];
  const parent = foldersOf(prefix).at(-1) ?? '';
  let [folder, limit] = [null, MOST];
  do {
    const query = new URLSearchParams({ prefix, limit, ...(cursor && { cursor }) });
    const page = await (await send('GET', `/_/keys?${query}`, { signal })).json();
    const [before, known] = [folder, rows.length];
    for (const { key } of page.keys) {
      const below = foldersOf(key).find(path => path.length > prefix.length) ?? null;
      if (below !== null && below === folder) continue;
      const path = below ?? key;
      rows.push({ path, name: path.slice(parent.length), isFolder: below !== null });
      folder = below;
    }
    // The node reads every key that it lists: where folders are large, ask for few.
    limit = rows.length - known <= 1 ? Math.max(FEWEST, Math.floor(limit / 4)) : Math.min(MOST, limit * 2);
    // If the skip did not leave the folder, its keys begin with the last character itself: read them one by one.
    cursor = page.cursor && folder && folder !== before ? cursorAfter(folder + LAST) ?? page.cursor : page.cursor;
  } while (cursor && rows.length < ROWS);
  return { rows, cursor };
}

/** The format of Cursor in src/Api/Listing/ListRequest.cs; null if the text is longer than a key may be. */
function cursorAfter(key) {
  const bytes = new TextEncoder().encode(key);
  if (bytes.length > 1024) return null;
  return btoa(String.fromCharCode(...bytes)).replace(/\+/g, '-').replace(/\//g, '_').replace(/=+$/, '');
}
