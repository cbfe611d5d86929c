// What the page says about one node: its state in a word, a shape and a color, and its figures.

import { percent, sentence } from './text.js';

/** `shape` tells the states apart without color; see icon() in cluster.js. */
export const STATES = {
  up: { word: 'Up', is: 'is up', shape: 'disc', tone: 'good' },
  starting: { word: 'Starting', is: 'is starting', shape: 'half', tone: 'wait' },
  stopping: { word: 'Stopping', is: 'is stopping', shape: 'half', tone: 'wait' },
  unready: { word: 'Not ready', is: 'is not ready', shape: 'triangle', tone: 'bad' },
  behind: { word: 'Catching up', is: 'is catching up', shape: 'half', tone: 'wait' },
  slow: { word: 'Slow', is: 'is slow', shape: 'triangle', tone: 'wait' },
  joining: { word: 'Joining', is: 'is joining with a new disk', shape: 'half', tone: 'wait' },
  leaving: { word: 'Leaving', is: 'is leaving', shape: 'half', tone: 'wait' },
  outside: { word: 'Not added', is: 'is not a voter', shape: 'ring', tone: 'none' },
  removed: { word: 'Removed', is: 'was removed', shape: 'ring', tone: 'none' },
  full: { word: 'Disk full', is: 'has a full disk', shape: 'square', tone: 'bad' },
  suspected: { word: 'Suspected', is: 'hangs or is cut off', shape: 'triangle', tone: 'bad' },
  mute: { word: 'No vote', is: 'has no vote', shape: 'ring', tone: 'bad' },
  down: { word: 'Down', is: 'is down', shape: 'cross', tone: 'bad' },
  silent: { word: 'No answer', is: 'does not answer', shape: 'cross', tone: 'bad' },
  alone: { word: 'No majority', is: 'is up, but reaches no majority', shape: 'triangle', tone: 'bad' },
  unknown: { word: 'Not known', is: 'is not known', shape: 'ring', tone: 'none' },
};

/** The state of a node that is not ready, by its problem code; 'unready' for any other code. */
const NOT_READY = new Map([
  ['no-vote', 'mute'], ['filling', 'joining'], ['no-majority', 'alone'], ['stopping', 'stopping'],
  ...['not-formed', 'disk-unconfirmed', 'converting', 'restoring'].map(code => [code, 'starting']),
]);

/** Changes that a node may be behind under load without being called late. */
const USUAL_LAG = 1000;

/**
 * @param seen what the node that serves the page knows about it.
 * @param report what it says of itself; null if it does not answer.
 * @param cluster the status of the node that serves the page.
 */
export function nodeOf(seen, report, rate, previous, cluster) {
  const others = report?.nodes.filter(node => node.node !== seen.node) ?? [];
  // Changes are examined a few seconds after they were made: newer ones are on their way, and nothing is missing.
  const lags = others.filter(node => node.state === 'up' && node.lag !== null)
    .map(node => node.caughtUp ? 0 : node.lag);
  const lag = lags.length > 0 ? Math.max(...lags) : null;
  // What another node has heard is current only while they are connected: the disk may have been replaced since.
  const disk = report?.nodes.find(node => node.node === seen.node) ?? (seen.state === 'up' ? seen : {});
  return {
    name: seen.node,
    http: seen.http,
    silo: siloOf(seen, report),
    state: standingOf(seen, report, cluster) ?? stateOf(seen, report, others, lag, previous, cluster),
    problem: report?.problem ?? damage(report?.scrub?.lastProblem) ?? ignored(report?.fileProblem)
      ?? unsaved(report?.backup?.schedule?.problem),
    slow: seen.slow ? `It is slow, and owns no keys: ${seen.slow}.` : '',
    backup: report?.backup,
    busyKeys: report?.busyKeys,
    silent: seen.silentSeconds,
    share: report?.process?.ownedShare ?? null,
    rate,
    lag,
    keys: disk.keys,
    applicationKeys: report?.applicationKeys ?? null,
    grains: report?.process?.activeGrains ?? null,
    disk: disk.diskBytes,
    memory: report?.process?.memoryBytes ?? null,
    uptime: report?.process?.uptimeSeconds ?? null,
  };
}

/** While the silo of the node that serves the page is down, each node speaks for its own. */
function siloOf(seen, report) {
  const member = seen.membership ?? report?.nodes.find(node => node.node === seen.node)?.membership;
  if (member) return `Silo ${member.silo} · ${member.status} · gateway ${member.gateway}`;
  return report && report.silo !== 'none' ? `Its silo is ${report.silo}` : '';
}

const damage = problem => problem ? `Its disk could not be verified: ${problem}` : null;

const unsaved = problem => problem ? `Its automatic backup failed: ${problem}` : null;

const ignored = problem => problem ? `It ignores its cluster file: ${problem}` : null;

/** Before a cluster is formed, all nodes of its file count. */
const isMember = (name, { voters, change }) => !voters || voters.includes(name) || change?.to.includes(name) === true;

/** Null for a node that votes, or will after the change in progress. */
function standingOf(seen, report, cluster) {
  if (report?.removed) return 'removed';
  return isMember(seen.node, cluster) ? null : 'outside';
}

function stateOf(seen, report, others, lag, previous, { change, ready }) {
  if (seen.state === 'joining') return 'joining';
  if (report && !report.ready) {
    const state = NOT_READY.get(report.problemCode) ?? 'unready';
    return state === 'starting' && isAlone(report) ? 'alone' : state;
  }
  // A node that is not ready cannot judge the others: its own disk or network may be at fault.
  if (!ready && !report && seen.state !== 'up') return seen.state === 'not a voter' ? 'unknown' : 'silent';
  if (!report && seen.state === 'not a voter') return 'mute';
  if (ready && seen.state === 'suspected') return 'suspected';
  if (ready && seen.state === 'unreachable') return report ? 'suspected' : 'down';
  if (change?.joining.includes(seen.node)) return 'joining';
  if (change && !change.to.includes(seen.node)) return 'leaving';
  if (seen.diskFull) return 'full';
  if (seen.slow) return 'slow';
  // Right after a start a node has not examined anything yet; later only a real arrear counts.
  const isLate = others.some(node => node.state === 'up' && node.caughtUp === false)
    && (lag > USUAL_LAG || previous !== 'up');
  return isLate ? 'behind' : 'up';
}

/** Before a cluster is formed its nodes only look for each other. */
function isAlone({ clusterId, nodes, voters }) {
  const voting = nodes.filter(node => voters?.includes(node.node) ?? true);
  const reached = voting.filter(node => node.state === 'self' || node.state === 'up');
  return clusterId !== null && reached.length <= voting.length / 2;
}

/** The state of the node that serves the page, when it sends no status. A node that rejects a request is not gone. */
export function stateAfter(error) {
  if (error.status === 0) return 'silent';
  return error.type === 'not-ready' ? NOT_READY.get(error.problemCode) ?? 'unready' : 'unknown';
}

/** The state of the whole cluster, as a title and a sentence. */
export function summaryOf({ nodes, self, cluster, isDirect, error }) {
  if (error) return failureOf(error, isDirect ? self : null);
  if (!cluster.ready) return { title: `Node ${self} cannot serve`, text: sentence(cluster.problem) };
  if (cluster.change) return changeOf(cluster);
  const members = nodes.filter(node => isMember(node.name, cluster));
  const troubled = members.filter(node => node.state !== 'up');
  const serving = members.filter(node => ['up', 'behind', 'full', 'slow'].includes(node.state));
  return {
    title: troubled.length === 0
      ? 'All nodes are up'
      : sentence(troubled.map(node => `node ${node.name} ${STATES[node.state].is}`).join(', ')).slice(0, -1),
    text: `${serving.length} of ${members.length} nodes serve all keys.` + (members.length % 2 === 0
      ? ` ${members.length} voters tolerate no more failures than ${members.length - 1}: use an odd number.`
      : ''),
  };
}

/** @param self the node that was asked; null if a proxy may have chosen any. */
function failureOf(error, self) {
  if (error.status === 401) return { title: 'Not signed in', text: 'Sign in to see the nodes.' };
  const state = stateAfter(error);
  const text = 'Nothing is known about the nodes.';
  if (state === 'unknown') return { title: 'The status cannot be read', text };
  if (state === 'silent' && !self) return { title: 'No answer at this address', text };
  return {
    title: `${self ? `Node ${self}` : 'A node'} ${STATES[state].is}`,
    text: 'Nothing is known about the other nodes.',
  };
}

function changeOf({ voters, change: { to, joining, step, progress } }) {
  const doing = step === 'filling' ? 'The new disks are copying the keys' : 'Every key is being checked';
  return {
    title: to.join() === voters.join()
      ? `The disk of ${joining.join(', ')} is being replaced`
      : `The voters are changing from ${voters.join(', ')} to ${to.join(', ')}`,
    text: `${doing}${progress === null ? '' : `: ${percent(progress)}`}. The cluster serves meanwhile.`,
  };
}
