// Asks the nodes for their status every two seconds, and keeps the answers of the last 15 minutes.

import { RequestError, send } from './api.js';
import { nodeOf, stateAfter } from './node.js';
import { allowedPrefixes } from './prefixes.js';
import { nextSignIn } from './session.js';
import { sentence } from './text.js';

const PAUSE = 2000;
const SPAN = 15 * 60 * 1000;

/** Behind a proxy, each attempt may reach another node, so one that hangs says nothing about the rest. */
const PROXY_ATTEMPTS = 3;

/** Only the request for the cluster's status asks for a token, so that Cancel is not followed by another prompt. */
const QUIETLY = { seconds: 4, beforeSignIn: error => { throw error; } };

/**
 * What the page knows: `nodes` (see node.js), `self` (the name of the node that answered last), `cluster` (its status),
 * `isDirect` (whether the page is at that node's own address, so that no other node can answer), `error` (why there is
 * no status; null if there is one), and `samples`, the oldest first.
 */
export const status = { nodes: [], self: null, cluster: null, isDirect: false, error: null, samples: [] };

const listeners = new Set();
let before = new Map();
let probes = 0;
let probedPrefix = '';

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
    if (status.error?.status === 401) await nextSignIn(); // the notice has a button for that
    else await new Promise(resolve => { setTimeout(resolve, PAUSE); });
  }
}

async function update() {
  const at = Date.now();
  try {
    const cluster = await readCluster();
    status.isDirect = isAddressOfPage(cluster.nodes.find(node => node.node === cluster.node)?.http);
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
    status.cluster = null;
    status.error = await diagnose(error);
    status.nodes = status.nodes.map(({ name, http }) => ({
      name, http, state: status.isDirect && name === status.self ? stateAfter(status.error) : 'unknown',
    }));
    keep({ at, latency: null, nodes: new Map() });
  }
}

async function readCluster() {
  for (let attempt = 1; ; attempt++) {
    try {
      return await (await send('GET', '/_/cluster', { seconds: 4 })).json();
    } catch (error) {
      if (error.status !== 0 || status.isDirect || attempt === PROXY_ATTEMPTS) throw error;
    }
  }
}

/**
 * A node without a majority cannot check a token, so it rejects or delays the request for its status. Its health check
 * needs no token. @returns the error that says most about the node.
 */
async function diagnose(error) {
  if (error.status !== 0 && error.status !== 503) return error;
  const health = await send('GET', '/_/health/ready', { ...QUIETLY, seconds: 2 }).catch(failure => failure);
  if (health.type !== 'not-ready') return error;
  health.message = sentence(health.message);
  return health;
}

/** @param address host:port, as in the cluster file. */
function isAddressOfPage(address) {
  const canonical = host => host.toLowerCase().replace(/^(localhost|\[::1\])(?=:)/, '127.0.0.1');
  const port = location.port || (location.protocol === 'https:' ? 443 : 80);
  return canonical(address ?? '') === canonical(`${location.hostname}:${port}`);
}

/** What the node says of itself, passed on by the one that serves the page; null if it does not answer. */
async function reportOf(seen, cluster) {
  if (seen.node === cluster.node) return cluster;
  if (seen.state === 'suspected') return null; // it would only answer late
  try {
    const report = await (await send('GET', `/_/ui/nodes/${seen.node}`, QUIETLY)).json();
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
    const query = new URLSearchParams({ limit: 1, ...probedPrefix && { prefix: probedPrefix } });
    await (await send('GET', `/_/keys?${query}`, QUIETLY)).text();
    return performance.now() - start;
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    probedPrefix = allowedPrefixes(error)[0] ?? probedPrefix;
    return null;
  }
}

/**
 * Requests a second since the answer before; null after a restart of the node. The reads of this page are left out, if
 * it is known which node they reach.
 */
function rateOf(name, report, self) {
  const process = report?.process;
  if (!process) {
    before.delete(name);
    return null;
  }
  const own = status.isDirect && name === self ? probes : 0;
  const now = { pid: process.pid, at: performance.now(), count: process.requests - own };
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
