// One level of the tree of keys. Keys are paths, but the node lists them flat, in order.

import { send } from './api.js';

const ROWS = 100;
const MOST = 100;
const FEWEST = 4;

/** Sorts after every other character, so that a page after it begins behind a folder. */
const LAST = '\u{10FFFF}';

/**
 * Lists the keys and folders directly below a prefix. Of a folder only the first page is read, because the next
 * one begins behind it: a folder of a million keys costs as much as one of a hundred.
 * @param cursor where the level continues; null for its beginning.
 * @returns rows `{ name, path, isFolder }`, and the cursor of the rest, or null.
 */
export async function listLevel(prefix, cursor, signal) {
  const rows = [];
  let [folder, limit] = [null, MOST];
  do {
    const query = new URLSearchParams({ prefix, limit, ...(cursor && { cursor }) });
    const page = await (await send('GET', `/_/keys?${query}`, { signal })).json();
    const [before, known] = [folder, rows.length];
    for (const { key } of page.keys) {
      const end = key.indexOf('/', prefix.length);
      const path = end < 0 ? key : key.slice(0, end + 1);
      if (end >= 0 && path === folder) continue;
      rows.push({ path, name: path.slice(prefix.lastIndexOf('/') + 1), isFolder: end >= 0 });
      folder = end >= 0 ? path : null;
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
