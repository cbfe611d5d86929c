// Asks the nodes for their status every two seconds, and keeps the answers of the last 15 minutes.

import { RequestError, send } from './api.js';
import { nodeOf } from './node.js';

const PAUSE = 2000;
const SPAN = 15 * 60 * 1000;

/**
 * What the page knows: `nodes` (see node.js), `self` (the name of the node that serves the page), `error` (why it
 * has not answered; null if it has), and `samples`, the oldest first.
 */
export const status = { nodes: [], self: null, cluster: null, error: null, samples: [] };

const listeners = new Set();
let before = new Map();
let probes = 0;

/** Calls the function now and after every answer, until the signal is aborted. */
export function onStatus(listener, signal) {
  listeners.add(listener);
  signal.addEventListener('abort', () => listeners.delete(listener));
  listener(status);
}

export async function follow() {
  for (;;) {
    await update();
    for (const listener of listeners) listener(status);
    if (status.error?.status === 401) return; // the notice has a button that signs in
    await new Promise(resolve => { setTimeout(resolve, PAUSE); });
  }
}

async function update() {
  const at = Date.now();
  try {
    const cluster = await (await send('GET', '/_/cluster', { seconds: 4 })).json();
    const reports = await Promise.all(cluster.nodes.map(node => reportOf(node, cluster)));
    const latency = await probe();
    const previous = new Map(status.nodes.map(node => [node.name, node.state]));
    status.nodes = cluster.nodes.map((seen, i) =>
      nodeOf(seen, reports[i], rateOf(seen.node, reports[i], cluster.node), previous.get(seen.node), cluster));
    Object.assign(status, { self: cluster.node, cluster, error: null });
    keep({ at, latency, nodes: new Map(status.nodes.map(({ name, rate, lag }) => [name, { rate, lag }])) });
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    before = new Map();
    status.error = error;
    status.nodes = status.nodes.map(node => ({
      name: node.name, http: node.http, state: node.name === status.self ? 'down' : 'unknown',
    }));
    keep({ at, latency: null, nodes: new Map() });
  }
}

/** What the node says of itself, passed on by the one that serves the page; null if it does not answer. */
async function reportOf(seen, cluster) {
  if (seen.node === cluster.node) return cluster;
  if (seen.state === 'suspected') return null; // it would only answer late
  try {
    const report = await (await send('GET', `/_/ui/nodes/${seen.node}`, { seconds: 4 })).json();
    return report?.node === seen.node ? report : null; // an address such as 0.0.0.0 leads to another node
  } catch (error) {
    if (error instanceof RequestError) return null;
    throw error;
  }
}

/** Milliseconds of one linearizable read, as this page sees them; null if it fails. */
async function probe() {
  const start = performance.now();
  try {
    probes++;
    await (await send('GET', '/_/keys?limit=1', { seconds: 4 })).text();
    return performance.now() - start;
  } catch (error) {
    if (error instanceof RequestError) return null;
    throw error;
  }
}

/** Requests a second since the answer before, without the reads of this page; null after a restart of the node. */
function rateOf(name, report, self) {
  const process = report?.process;
  if (!process) {
    before.delete(name);
    return null;
  }
  const now = { pid: process.pid, at: performance.now(), count: process.requests - (name === self ? probes : 0) };
  const last = before.get(name);
  before.set(name, now);
  if (!last || last.pid !== now.pid) return null;
  return Math.max(0, (now.count - last.count) / (now.at - last.at) * 1000);
}

function keep(sample) {
  const { samples } = status;
  samples.push(sample);
  while (samples[0].at < sample.at - SPAN) samples.shift();
}
