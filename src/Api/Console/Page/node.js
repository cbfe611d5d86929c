// What the page says about one node: its state in a word, a shape and a color, and its figures.

import { percent, sentence } from './text.js';

/** `shape` tells the states apart without color; see icon() in cluster.js. */
export const STATES = {
  up: { word: 'Up', is: 'is up', shape: 'disc', tone: 'good' },
  starting: { word: 'Starting', is: 'is starting', shape: 'half', tone: 'wait' },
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
  alone: { word: 'No majority', is: 'reaches no majority', shape: 'triangle', tone: 'bad' },
  unknown: { word: 'Not known', is: 'is not known', shape: 'ring', tone: 'none' },
};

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
    keys: seen.keys,
    applicationKeys: report?.applicationKeys ?? null,
    grains: report?.process?.activeGrains ?? null,
    disk: seen.diskBytes,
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

function stateOf(seen, report, others, lag, previous, { change }) {
  if (seen.state === 'joining') return 'joining';
  // The others refuse a disk that they do not know, so its node is unreachable for them: it has to say so itself.
  if (seen.state === 'not a voter' || report?.problemCode === 'no-vote') return 'mute';
  if (report && !report.ready) return isAlone(report) ? 'alone' : 'starting';
  if (seen.state === 'suspected') return 'suspected';
  if (seen.state === 'unreachable') return report ? 'suspected' : 'down';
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

/** A node that refuses a request is not one that is gone. */
export const complaint = error => error.status === 0 ? 'does not answer' : 'answers with an error';

/** The state of the whole cluster, as a title and a sentence. */
export function summaryOf({ nodes, self, cluster, error }) {
  if (error) return { title: `Node ${self} ${complaint(error)}`, text: 'The page continues as soon as it can.' };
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

function changeOf({ voters, change: { to, joining, step, progress } }) {
  const doing = step === 'filling' ? 'The new disks are copying the keys' : 'Every key is being checked';
  return {
    title: to.join() === voters.join()
      ? `The disk of ${joining.join(', ')} is being replaced`
      : `The voters are changing from ${voters.join(', ')} to ${to.join(', ')}`,
    text: `${doing}${progress === null ? '' : `: ${percent(progress)}`}. The cluster serves meanwhile.`,
  };
}
