// Addresses within the page, and the heading above a key.

import { el } from './dom.js';
import { visible } from './text.js';

const encode = name => encodeURIComponent(name).replaceAll('%2F', '/');

export const keyAddress = key => `#/keys/${encode(key)}`;

export const watchAddress = pattern => pattern ? `#/watch/${encode(pattern)}` : '#/watch';

export const queueAddress = prefix => `#/queues/${encode(prefix)}`;

export const heading = key => el('header', {},
  el('a', { class: 'back', href: '#/keys' }, '‹ All keys'),
  el('h1', { class: 'key' }, el('bdi', {}, visible(key))));
