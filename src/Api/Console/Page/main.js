// Shows the view that the address names: #/, #/keys/<key> or #/watch/<prefix>.

import { offerApplications } from './applications.js';
import { showCluster } from './cluster.js';
import { el, setText } from './dom.js';
import { showKeys } from './keys.js';
import { authorization, isSignedIn, signIn, signOut } from './session.js';
import { follow, onStatus } from './status.js';
import { hasUnsavedEdit, mayLeave } from './unsaved.js';
import { showWatch } from './watch.js';

const views = { '': ['Cluster', showCluster], keys: ['Keys', showKeys], watch: ['Watch', showWatch] };
const main = document.getElementById('main');
let current = null;
let shownAddress = null;

function route() {
  shownAddress = location.href;
  const [, name = '', rest = ''] = /^#\/(\w*)\/?(.*)$/s.exec(location.hash) ?? [];
  const [title, show] = views[name] ?? views[''];
  if (current?.show === show && current.update) {
    current.update(decode(rest));
    return;
  }
  current?.leaving.abort();
  document.title = `${title} · OrleansKv`;
  for (const link of document.querySelectorAll('.views a')) {
    if (link.hash === `#/${name}`) link.setAttribute('aria-current', 'page');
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
function showNodes({ nodes, self }) {
  const shown = nodes.map(node => `${node.name}${node.state}`).join() + isSignedIn();
  const place = document.getElementById('nodes');
  if (place.dataset.shown === shown) return;
  place.dataset.shown = shown;
  place.replaceChildren(
    el('span', { class: 'label' }, 'Node'),
    ...nodes.map(node => node.name === self
      ? el('b', { title: `This page comes from node ${self}` }, node.name)
      : el('a', {
        href: `//${node.http}/_/ui${location.search}${location.hash}`, title: `Open the console of node ${node.name}`,
        'data-node': node.name, class: node.state === 'down' ? 'gone' : null,
      }, node.name)),
    isSignedIn() ? el('button', { class: 'quiet', onclick: leaveAndSignOut }, 'Sign out') : '');
}

function showNotice({ error, nodes, self }) {
  const notice = document.getElementById('notice');
  const isGone = error?.status === 0 || error?.status >= 500;
  const others = isGone && nodes.filter(node => node.name !== self).map(node => node.name).join(' or ');
  if (error?.status === 401) {
    notice.replaceChildren('You are not signed in. ', el('button', { onclick: signInAndReload }, 'Sign in'));
  } else if (error) {
    const advice = others ? ` Node ${others} may still serve: choose it above.` : '';
    setText(notice, `${error.message} Trying again.${advice}`);
  } else {
    setText(notice, '');
  }
}

async function leaveAndSignOut() {
  if (await mayLeave()) signOut();
}

async function signInAndReload() {
  if (await signIn(null, authorization().Authorization)) location.reload();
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
});
route();
onStatus(showNodes, new AbortController().signal);
onStatus(showNotice, new AbortController().signal);
const offered = new AbortController();
onStatus(({ error, self }) => {
  if (error || !self) return;
  offered.abort();
  offerApplications(document.querySelector('.views'));
}, offered.signal);
follow();
