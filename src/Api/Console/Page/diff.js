// The difference between two texts, line by line, by the algorithm of E. Myers (1986), as in kv's LineDiff.

import { el } from './dom.js';

/** Unchanged lines that are shown before and after a change. */
const CONTEXT = 3;

/** Edits in one search, which bounds its table at 8 MiB. The next search starts where that one got furthest. */
const MAX_EDITS = 2048;

/** A browser is slow with more elements. */
const SHOWN_LINES = 5000;

const TAGS = { '-': 'del', '+': 'ins' };

/** @param before, after arrays of lines. */
export function showDiff(before, after) {
  const all = compare(before, after);
  const isChange = line => line[0] !== ' ';
  if (!all.some(isChange)) return el('p', { class: 'empty' }, 'The values have the same text.');
  const lines = [];
  for (const [at, line] of all.entries()) {
    if (all.slice(Math.max(0, at - CONTEXT), at + CONTEXT + 1).some(isChange)) lines.push(line);
    else if (lines.at(-1) !== '…') lines.push('…');
  }
  if (lines.length > SHOWN_LINES) lines.splice(SHOWN_LINES, Infinity, '… The rest is too long to show.');
  return el('pre', { class: 'value diff', tabindex: 0, 'aria-label': 'Difference' },
    lines.map(line => el(TAGS[line[0]] ?? 'span', {}, line)));
}

/** @returns every line, after a '-' if it was removed, a '+' if it was added, or else a space. */
function compare(before, after) {
  const all = [];
  let [i, j] = [0, 0];
  for (const [left, right] of [...commonLines(before, after), [before.length, after.length]]) {
    while (i < left) all.push(`-${before[i++]}`);
    while (j < right) all.push(`+${after[j++]}`);
    if (left < before.length) all.push(` ${before[left]}`);
    [i, j] = [left + 1, right + 1];
  }
  return all;
}

/** The places of the unchanged lines. A line that only one text has is left out of the search. */
function* commonLines(before, after) {
  const sharedPlaces = (lines, others) => [...lines.keys()].filter(at => others.has(lines[at]));
  const [left, right] = [sharedPlaces(before, new Set(after)), sharedPlaces(after, new Set(before))];
  const [a, b] = [left.map(at => before[at]), right.map(at => after[at])];
  for (let [i, j] = [0, 0]; i < a.length && j < b.length;) {
    const { pairs, end } = search(a.slice(i), b.slice(j));
    for (const [x, y] of pairs) yield [left[i + x], right[j + y]];
    [i, j] = [i + end.x, j + end.y];
  }
}

/** @returns the equal lines on the best path, in order, and the point at which that path ends. */
function search(a, b) {
  // At [d][r], how far a path gets in a with d edits, of which r remove a line and the others add one.
  const reach = [];
  const removes = (d, r) => r > 0 && (r === d || reach[d - 1][r - 1] >= reach[d - 1][r]);
  const startOf = (d, r) => d === 0 ? 0 : removes(d, r) ? reach[d - 1][r - 1] + 1 : reach[d - 1][r];
  let end = { d: 0, r: 0, x: 0, y: 0 };
  for (let d = 0; d <= MAX_EDITS && end.x + end.y < a.length + b.length; d++) {
    reach.push(new Int32Array(d + 1));
    for (let r = 0; r <= d; r++) {
      let x = startOf(d, r);
      let y = x + d - 2 * r;
      for (; x < a.length && y < b.length && a[x] === b[y]; x++) y++;
      reach[d][r] = x;
      if (x <= a.length && y <= b.length && x + y > end.x + end.y) end = { d, r, x, y };
    }
  }
  const pairs = [];
  for (let { d, r } = end; d >= 0; d--) {
    for (let x = reach[d][r] - 1; x >= startOf(d, r); x--) pairs.push([x, x + d - 2 * r]);
    if (removes(d, r)) r--;
  }
  return { pairs: pairs.reverse(), end };
}
