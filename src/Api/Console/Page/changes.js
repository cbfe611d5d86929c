// The table of a watch's changes, newest first. It says whatever it does not show.

import { keyAddress } from './address.js';
import { el, setText } from './dom.js';
import { membersOf } from './json.js';
import { count, visible } from './text.js';
import { previewOf } from './value.js';

const KEPT = 300;

/** The keys whose last revision is remembered, as in the .NET client. */
const REMEMBERED = 32_768;

const WORDS = {
  put: ['+', 'Set'],
  delete: ['−', 'Deleted'],
  expire: ['×', 'Expired'],
  clear: ['−', 'All keys deleted'],
  gap: ['?', 'Changes are missing'],
  resync: ['?', 'Any changes may be missing'],
};

export class Changes {
  #rows = el('tbody');
  #table = el('table', { hidden: true }, el('thead', {}, el('tr', {},
    ['Seen', 'Change', 'Key', 'Revision', 'Value'].map(name => el('th', { scope: 'col' }, name)))), this.#rows);
  #empty = el('div', { class: 'empty' }, el('p', {}, 'Changes appear here as they happen, newest first.'));
  #limit = el('p', { class: 'hint dropped', hidden: true });
  #dropped = 0;

  /** The last revision of each key, the least recently changed first. A node may repeat a change after a resume. */
  #revisions = new Map();

  elements = [this.#limit, this.#empty, this.#table];

  /** Shows an event of the watch, unless it is no change or is shown already. */
  add({ name, data }) {
    if (!WORDS[name]) return;
    const members = membersOf(data);
    const key = members.key && JSON.parse(members.key);
    const revision = members.revision && BigInt(members.revision);
    if (!key) this.#revisions.clear();
    else if (!this.#isNew(key, revision)) return;
    const [sign, word] = WORDS[name];
    this.#rows.prepend(el('tr', { 'data-event': name },
      el('td', { class: 'time' }, new Date().toLocaleTimeString('en-GB', { timeStyle: 'long' })),
      el('td', { class: 'change' }, el('span', { 'aria-hidden': 'true' }, sign), word),
      el('td', { class: 'key' }, key && el('a', { href: keyAddress(key) }, el('bdi', {}, visible(key)))),
      el('td', { class: 'number' }, key && `${name === 'gap' ? 'up to ' : ''}${count(revision)}`),
      el('td', { class: 'preview' }, previewOf(members))));
    this.#table.hidden = false;
    this.#empty.hidden = true;
    if (this.#rows.childElementCount > KEPT) this.#dropOldest();
  }

  #isNew(key, revision) {
    if (revision <= this.#revisions.get(key)) return false;
    this.#revisions.delete(key);
    this.#revisions.set(key, revision);
    if (this.#revisions.size > REMEMBERED) this.#revisions.delete(this.#revisions.keys().next().value);
    return true;
  }

  #dropOldest() {
    this.#rows.lastChild.remove();
    this.#limit.hidden = false;
    setText(this.#limit, `Only the newest ${KEPT} rows are shown. Older rows dropped: ${count(++this.#dropped)}.`);
  }
}
