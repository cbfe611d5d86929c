// The difference between two texts, line by line, from their longest common subsequence.

import { el } from './dom.js';

/** Unchanged lines that are shown before and after a change. */
const CONTEXT = 3;

/** Bounds the table at 16 MiB. Beyond that, the part that differs is shown as replaced whole. */
const MAX_CELLS = 4 * 1024 * 1024;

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
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === after[head]) head++;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const [a, b] = [before, after].map(lines => lines.slice(head, lines.length - tail));
  const middle = [];
  let [i, j] = [0, 0];
  if ((a.length + 1) * (b.length + 1) <= MAX_CELLS) {
    const common = commonLengths(a, b);
    while (i < a.length && j < b.length) {
      if (a[i] === b[j]) {
        middle.push(` ${a[i++]}`);
        j++;
      } else middle.push(common[i + 1][j] >= common[i][j + 1] ? `-${a[i++]}` : `+${b[j++]}`);
    }
  }
  return marked(' ', before.slice(0, head)).concat(
    middle, marked('-', a.slice(i)), marked('+', b.slice(j)), marked(' ', before.slice(before.length - tail)));
}

/** @returns at [i][j], how many lines a from i and b from j have in common. */
function commonLengths(a, b) {
  const common = Array.from({ length: a.length + 1 }, () => new Int32Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--)
      common[i][j] = a[i] === b[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  }
  return common;
}

const marked = (mark, lines) => lines.map(line => mark + line);
