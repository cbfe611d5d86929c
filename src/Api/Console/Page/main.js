// Shows the view that the address names: #/, #/keys/<key>, #/watch/<prefix> or #/queues/<prefix>.

import { offerApplications } from './applications.js';
import { showCluster } from './cluster.js';
import { el, setText } from './dom.js';
import { showKeys } from './keys.js';
import { showQueues } from './queues.js';
import { authorization, isSignedIn, signIn, signOut } from './session.js';
import { follow, onStatus } from './status.js';
import { hasUnsavedEdit, mayLeave } from './unsaved.js';
import { lastWatchAddress, showWatch } from './watch.js';

const views = {
  '': ['Cluster', showCluster], keys: ['Keys', showKeys], watch: ['Watch', showWatch], queues: ['Queues', showQueues],
};
const main = document.getElementById('main');
const watchLink = document.querySelector('.views a[href="#/watch"]');
let current = null;
let offeredTo = null;
let shownAddress = null;

function route() {
  shownAddress = location.href;
  const [, asked = '', rest = ''] = /^#\/(\w*)\/?(.*)$/s.exec(location.hash) ?? [];
  const name = Object.hasOwn(views, asked) ? asked : '';
  const [title, show] = views[name];
  if (current?.show === show && current.update) {
    current.update(decode(rest));
    return;
  }
  current?.leaving.abort();
  document.title = `${title} · OrleansKv`;
  for (const link of document.querySelectorAll('.views a')) {
    if (link.textContent === title) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  const leaving = new AbortController();
  main.replaceChildren();
  current = { show, leaving, update: show(main, decode(rest), leaving.signal) };
}

/** An address that was cut or typed by hand must not break the page. */
function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** The other nodes serve the same page: it is one click away when this node is down. */
function showNodes({ nodes: all, self, isDirect }) {
  const nodes = isDirect ? all : []; // behind a proxy, the browser may not reach the nodes' own addresses
  const shown = nodes.map(node => `${node.name}${node.state}`).join() + isSignedIn();
  const place = document.getElementById('nodes');
  if (place.dataset.shown === shown) return;
  place.dataset.shown = shown;
  place.replaceChildren(
    nodes.length > 0 ? el('span', { class: 'label' }, 'Node') : '',
    ...nodes.map(node => node.name === self
      ? el('b', { title: `This page comes from node ${self}` }, node.name)
      : el('a', {
        href: `//${node.http}/_/ui${location.search}${location.hash}`, title: `Open the console of node ${node.name}`,
        'data-node': node.name, class: node.state === 'down' ? 'gone' : null,
      }, node.name)),
    isSignedIn() ? el('button', { class: 'quiet', onclick: leaveAndSignOut }, 'Sign out') : '');
}

function showNotice({ error }) {
  const notice = document.getElementById('notice');
  if (error?.status === 401) {
    notice.replaceChildren('You are not signed in. ', el('button', { onclick: signInAndReload }, 'Sign in'));
  } else {
    setText(notice, error ? `${error.message} Trying again.` : '');
  }
}

/** Each token may see other applications. */
async function offerOncePerToken({ cluster }) {
  const token = authorization().Authorization;
  if (!cluster || offeredTo === token) return;
  offeredTo = token;
  if (!await offerApplications(document.querySelector('.views'))) offeredTo = null;
}

async function leaveAndSignOut() {
  if (await mayLeave()) signOut();
}

async function signInAndReload() {
  if (await signIn(null, authorization().Authorization) && !hasUnsavedEdit()) location.reload();
}

// The fragment of the address selects the view, so the skip link must not change it.
document.querySelector('.skip').addEventListener('click', event => {
  event.preventDefault();
  main.focus();
});
addEventListener('hashchange', async () => {
  if (hasUnsavedEdit() && !await mayLeave()) {
    // A change of the address, as by the Back button, cannot be prevented but only undone.
    if (location.href !== shownAddress) history.pushState(null, '', shownAddress);
    return;
  }
  for (const link of document.querySelectorAll('#nodes a')) link.hash = location.hash;
  route();
  watchLink.hash = lastWatchAddress();
});
route();
watchLink.hash = lastWatchAddress();
onStatus(showNodes, new AbortController().signal);
onStatus(showNotice, new AbortController().signal);
onStatus(offerOncePerToken, new AbortController().signal);
follow();
