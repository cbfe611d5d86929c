// A line chart of the last 15 minutes, drawn by hand. Lines differ by color, dashes and a letter at their end.

import { el, setText, svg } from './dom.js';

const LONGEST = 15 * 60_000;
const HEIGHT = 150;
const MARGIN = { top: 10, right: 22, bottom: 20, left: 40 };

/** While the page is new, the lines fill the chart all the same. */
const SHORTEST = 20_000;

/** A line has so many points, each the average of its time: one through every sample would only show noise. */
const POINTS = 90;

/** Between two samples that are further apart the line has a gap: the node, or this page, was away. */
const GAP = 10_000;

/** Seconds between two marks of the time; a chart has up to four. */
const STEPS = [10, 20, 60, 120, 300];

/**
 * @param format a value as text.
 * @param lines the values of a sample, by the name of the line.
 * @param field the member of a line's value.
 */
export function chart(title, format, lines, field) {
  const legend = el('span', { class: 'legend' });
  const drawing = svg('svg', { height: HEIGHT, tabindex: 0, role: 'img', 'aria-label': title });
  const element = el('figure', {}, el('figcaption', {}, el('h2', {}, title), legend), drawing);
  let samples = [];
  let span = SHORTEST;
  let chosen = null; // milliseconds before now, under the pointer or moved by the arrow keys

  const choose = ago => {
    chosen = ago === null ? null : Math.min(span, Math.max(0, ago));
    draw();
  };
  drawing.addEventListener('pointermove', event => {
    const { left, width } = drawing.getBoundingClientRect();
    const inner = width - MARGIN.left - MARGIN.right;
    choose(span * (1 - (event.clientX - left - MARGIN.left) / inner));
  });
  drawing.addEventListener('pointerleave', () => choose(null));
  drawing.addEventListener('blur', () => choose(null));
  drawing.addEventListener('keydown', event => {
    const step = { ArrowLeft: 1, ArrowRight: -1 }[event.key];
    if (step) choose((chosen ?? 0) + step * Math.max(span / POINTS, 2000));
  });
  new ResizeObserver(draw).observe(element);
  return { element, update(latest) { samples = latest; draw(); } };

  function draw() {
    const width = drawing.clientWidth;
    if (width === 0 || samples.length === 0) return;
    const now = samples.at(-1).at;
    span = Math.min(LONGEST, Math.max(SHORTEST, now - samples[0].at));
    const names = [...new Set(samples.flatMap(sample => [...lines(sample).keys()]))].sort();
    const valueOf = (sample, name) => lines(sample).get(name)?.[field] ?? null;
    const points = names.map(name => average(samples, span / POINTS, sample => valueOf(sample, name)));
    const top = ceiling(Math.max(1, ...points.flat().map(point => point.value ?? 0)));
    const [right, bottom] = [width - MARGIN.right, HEIGHT - MARGIN.bottom];
    const x = at => MARGIN.left + (right - MARGIN.left) * (1 - (now - at) / span);
    const y = value => MARGIN.top + (bottom - MARGIN.top) * (1 - value / top);

    const shown = chosen === null ? samples.at(-1) : nearest(samples, now - chosen);
    const ends = spread(names.map((name, i) => ({ name, i, value: points[i].at(-1).value }))
      .filter(end => end.value !== null && end.name !== '').map(end => ({ ...end, y: y(end.value) })));
    drawing.replaceChildren(
      ...[0, top / 2, top].map(value => svg('g', { class: 'grid' },
        svg('line', { x1: MARGIN.left, x2: right, y1: y(value), y2: y(value) }),
        svg('text', { x: MARGIN.left - 6, y: y(value) + 4, 'text-anchor': 'end' }, format(value).replace(' ms', '')))),
      ...marks(span).map(([ago, text]) =>
        svg('text', { x: x(now - ago), y: HEIGHT - 4, 'text-anchor': ago === 0 ? 'end' : 'middle' }, text)),
      ...points.map((line, i) => svg('path', { class: `series series-${i % 3}`, d: path(line, x, y) })),
      ...ends.map(end => svg('text', { class: `end series-${end.i % 3}`, x: right + 6, y: end.y + 4 }, end.name)),
      chosen === null ? '' : svg('line', {
        class: 'cursor', x1: x(shown.at), x2: x(shown.at), y1: MARGIN.top, y2: bottom,
      }));
    setText(legend, names.map(name => `${name} ${format(valueOf(shown, name))}`.trim()).join('   ')
      + (chosen === null ? '' : `   ${Math.round((now - shown.at) / 1000)} s ago`));
  }
}

/** The marks below the chart: milliseconds before now, and their text. */
function marks(span) {
  const step = STEPS.find(seconds => span <= 4000 * seconds);
  const result = [[0, 'now']];
  for (let ago = step; ago * 1000 <= span; ago += step)
    result.push([ago * 1000, ago < 60 ? `${ago} s` : `${+(ago / 60).toFixed(1)} min`]);
  return result;
}

/** A point without a value is a gap. */
function average(samples, time, valueOf) {
  const points = [];
  let [sum, last] = [null, null];
  for (const sample of samples) {
    const turn = Math.floor(sample.at / time);
    if (points.at(-1)?.turn !== turn) {
      if (last !== null && sample.at - last > Math.max(GAP, time)) points.push({ value: null });
      points.push({ turn, value: null });
      sum = { total: 0, count: 0 };
    }
    last = sample.at;
    const value = valueOf(sample);
    if (value === null) continue;
    sum.total += value;
    sum.count++;
    Object.assign(points.at(-1), { at: sample.at, value: sum.total / sum.count });
  }
  return points;
}

function path(points, x, y) {
  let [steps, isOpen] = ['', false];
  for (const { at, value } of points) {
    if (value !== null) steps += `${isOpen ? 'L' : 'M'}${x(at).toFixed(1)} ${y(value).toFixed(1)}`;
    isOpen = value !== null;
  }
  return steps;
}

/** The next of 1, 2, 4, 10, 20, 40 and so on: its half is round too. */
function ceiling(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 4, 6, 8, 10].find(step => step * power >= value) * power;
}

const nearest = (samples, at) =>
  samples.reduce((best, sample) => Math.abs(sample.at - at) < Math.abs(best.at - at) ? sample : best);

/** Moves labels apart that would overlap. */
function spread(ends) {
  ends.sort((a, b) => a.y - b.y);
  for (let i = 1; i < ends.length; i++) ends[i].y = Math.max(ends[i].y, ends[i - 1].y + 12);
  const over = (ends.at(-1)?.y ?? 0) - (HEIGHT - MARGIN.bottom);
  if (over > 0) for (const end of ends) end.y -= over;
  return ends;
}
