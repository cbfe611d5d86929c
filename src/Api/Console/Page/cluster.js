// The view of the cluster: one sentence, a card for each node, three charts, and links.

import { chart } from './chart.js';
import { el, setText, svg } from './dom.js';
import { STATES, summaryOf } from './node.js';
import { replaceDisk } from './replace.js';
import { onStatus } from './status.js';
import { NONE, bytes, count, duration, keyCount, percent, rate, sentence, time, visible } from './text.js';

const SHAPES = {
  disc: [['circle', { cx: 8, cy: 8, r: 6 }]],
  ring: [['circle', { cx: 8, cy: 8, r: 5, class: 'line' }]],
  half: [['circle', { cx: 8, cy: 8, r: 5, class: 'line' }], ['path', { d: 'M8 3a5 5 0 0 1 0 10z' }]],
  square: [['rect', { x: 2.5, y: 2.5, width: 11, height: 11, rx: 1.5 }]],
  triangle: [['path', { d: 'M8 1.8 15 14H1z' }]],
  cross: [['path', { d: 'M3.5 3.5l9 9m0-9l-9 9', class: 'line' }]],
};

const FIGURES = [
  ['Requests', node => node.rate == null ? NONE : `${rate(node.rate)} /s`, 'HTTP requests of clients to this node'],
  ['Lag', node => count(node.lag), 'Changes that this node has missed and not fetched yet'],
  ['Keys', node => count(node.keys), 'Keys on its disk, outside the applications'],
  ['Disk', node => bytes(node.disk), 'Size of its store'],
  ['Memory', node => bytes(node.memory), 'Working set of its process'],
  ['Uptime', node => duration(node.uptime), 'Time since its process started'],
];

export function showCluster(main, _, signal) {
  const title = el('h1', {}, 'Asking the nodes …');
  const text = el('p');
  const summary = el('section', { class: 'summary', 'aria-live': 'polite' }, title, text);
  const cards = el('section', { class: 'cards', 'aria-label': 'Nodes' });
  const charts = [
    chart('Requests per second', rate, sample => sample.nodes, 'rate'),
    chart('Read latency, as seen by this page', value => value === null ? NONE : `${rate(value)} ms`,
      sample => new Map([['', { latency: sample.latency }]]), 'latency'),
    chart('Lag in changes', count, sample => sample.nodes, 'lag'),
  ];
  const [backup, busy] = [el('p', { class: 'backup' }), el('div', { class: 'busy' })];
  main.append(summary, cards, el('section', { class: 'charts', 'aria-label': 'The last 15 minutes' },
    charts.map(one => one.element)), tools(backup, busy));
  let known = new Map();
  onStatus(status => {
    if (!status.cluster && !status.error) return;
    const summed = summaryOf(status);
    setText(title, summed.title);
    setText(text, summed.text);
    const names = status.nodes.map(node => node.name);
    if (names.join() !== [...known.keys()].join()) {
      known = new Map(names.map(name => [name, known.get(name) ?? card(name)]));
      cards.replaceChildren(...[...known.values()].map(one => one.element));
    }
    for (const node of status.nodes) known.get(node.name).update(node, status);
    for (const one of charts) one.update(status.samples);
    showBackup(backup, status.nodes);
    showBusyKeys(busy, status.nodes);
  }, signal);
}

export function icon(shape) {
  return svg('svg', { viewBox: '0 0 16 16', class: 'icon', 'aria-hidden': 'true' },
    SHAPES[shape].map(([name, attributes]) => svg(name, attributes)));
}

/** The elements stay and only their texts change, so that nothing loses the focus every two seconds. */
function card(name) {
  const state = el('span', { class: 'state' });
  const owned = el('meter', { min: 0, max: 1, 'aria-label': 'Share of all keys' });
  const share = el('span', { class: 'share' });
  const values = FIGURES.map(() => el('dd'));
  const more = el('small', { title: 'Such as grain states. Choose an application at the top to see its keys.' });
  const problem = el('p', { class: 'problem', hidden: true });
  const replace = el('button', { hidden: true, onclick: () => replaceDisk(name) }, `Fill the new disk of ${name} …`);
  const where = el('small');
  const silo = el('small', { class: 'silo', title: 'As the membership of Orleans shows it' });
  const element = el('article', { 'data-node': name, 'aria-label': `Node ${name}` },
    el('header', {}, el('h2', {}, name), state),
    where,
    el('div', { class: 'owned', title: 'The share of all possible keys that this node owns' }, owned, share),
    el('dl', {}, FIGURES.map(([label, , title], i) => el('div', { title }, el('dt', {}, label), values[i]))),
    silo, more, problem, replace);
  return { element, update };

  function update(node, { self, cluster, isDirect }) {
    const { word, shape, tone } = STATES[node.state];
    if (element.dataset.state !== node.state) {
      element.dataset.state = node.state;
      state.dataset.tone = tone;
      state.replaceChildren(icon(shape), word);
    }
    setText(where, `${node.http ?? ''}${isDirect && node.name === self ? ' · serves this page' : ''}`);
    setText(silo, node.silo);
    owned.value = node.share ?? 0;
    setText(share, owns(node));
    FIGURES.forEach(([, read], i) => setText(values[i], read(node)));
    setText(more, node.applicationKeys ? `Applications have ${keyCount(node.applicationKeys)} in addition.` : '');
    setText(problem, `${node.slow ?? ''} ${sentence(node.problem)}`.trim() || silence(node, cluster));
    problem.hidden = problem.textContent === '';
    replace.hidden = node.state !== 'mute' || !cluster;
  }
}

/** A key that was called lately has its grain in the memory of its owner. */
function owns({ share, grains }) {
  if (share == null) return 'Owned share not known';
  const active = grains === null ? '' : ` · ${count(grains)} ${grains === 1 ? 'grain' : 'grains'} active`;
  return `Owns ${percent(share)} of the keys${active}`;
}

/** The other nodes serve the keys of this one only while they are a majority. */
const silence = ({ state, silent }, cluster) => ['down', 'suspected', 'silent'].includes(state)
  ? `No answer${silent > 0 ? ` for ${duration(silent)}` : ''}.`
    + (cluster?.ready ? ' The other nodes serve its keys.' : '')
  : '';

function showBackup(place, nodes) {
  const known = nodes.map(node => node.backup).filter(Boolean);
  const last = Math.max(0, ...known.map(backup => Date.parse(backup.last) || 0));
  const every = known.find(backup => backup.schedule)?.schedule.intervalSeconds;
  const isLate = known.some(backup => backup.overdue);
  // The node that does not answer may be the one with the schedule.
  const unscheduled = nodes.every(node => node.backup || node.state === 'removed') ? 'None is scheduled.' : '';
  setText(place, known.length === 0 ? '' : (last ? `Last backup: ${time(last)}. ` : 'No backup is recorded. ')
    + (isLate ? 'The next is overdue.' : every ? `Interval: ${duration(every)}.` : unscheduled));
  place.dataset.tone = isLate ? 'bad' : 'none';
}

/** Only admins get them. */
function showBusyKeys(place, nodes) {
  const rates = new Map();
  for (const { key, application, readsPerSecond, writesPerSecond } of nodes.flatMap(node => node.busyKeys ?? [])) {
    const name = visible(key) + (application ? ` (application ${application})` : '');
    rates.set(name, (rates.get(name) ?? 0) + readsPerSecond + writesPerSecond);
  }
  place.hidden = rates.size === 0;
  place.replaceChildren(el('h2', {}, 'Busiest keys'), ...[...rates].sort((a, b) => b[1] - a[1]).slice(0, 10)
    .map(([name, calls]) => el('p', {}, el('bdi', { class: 'key' }, name), ` about ${count(calls)} /s`)));
}

function tools(backup, busy) {
  return el('section', { class: 'tools', 'aria-label': 'More' },
    busy,
    el('div', {}, el('h2', {}, 'Backup'), backup,
      el('p', {}, 'Save every key to a file: ', el('code', {}, './kv backup FILE'),
        '. Programs read the same records, page by page, at ', el('a', { href: 'docs#backup' }, '/_/backup'), '.')),
    el('div', {}, el('h2', {}, 'API'),
      el('p', {}, 'Everything that this page does is ', el('a', { href: 'docs' }, 'plain HTTP'),
        ', also described for machines as ', el('a', { href: 'openapi.json' }, 'OpenAPI'), '.')));
}
