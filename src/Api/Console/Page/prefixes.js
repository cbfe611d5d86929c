// The prefixes to which a token is limited. The page learns them when a request is forbidden.

import { application } from './api.js';
import { el } from './dom.js';
import { patternOf } from './text.js';

/** @returns `{ owner, prefix }` for each prefix that an error names; the owner is an application, or null. */
export const grantsOf = error => (error.prefixes ?? []).map(stored => {
  const [, owner = null, prefix = stored] = /^_\/apps\/([^/]+)\/(.*)$/s.exec(stored) ?? [];
  return { owner, prefix };
});

/** The allowed prefixes among the keys that the page shows. */
export const allowedPrefixes = error =>
  grantsOf(error).filter(({ owner }) => owner === application).map(({ prefix }) => prefix);

/** @returns the element, and `offer(error)`: suggests the allowed prefixes in the field, and returns the first. */
export function prefixChoice(input) {
  const element = el('datalist', { id: 'allowed-prefixes' });
  input.setAttribute('list', element.id);
  return { element, offer };

  function offer(error) {
    const patterns = allowedPrefixes(error).map(patternOf);
    element.replaceChildren(...patterns.map(value => el('option', { value })));
    return patterns[0];
  }
}
