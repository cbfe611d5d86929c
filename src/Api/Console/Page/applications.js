// Whose keys the page shows: the ordinary ones, or those of the application in its address, ?application=shop.

import { application, send } from './api.js';
import { el } from './dom.js';
import { grantsOf } from './prefixes.js';
import { hasUnsavedEdit, mayLeave } from './unsaved.js';

/** Puts the choice into the bar, if there is one to make. @returns whether a node has said what there is to choose. */
export async function offerApplications(place) {
  let names = [];
  let isKnown = true;
  try {
    const { applications, onlyHistories = [] } = await (await send('GET', '/_/apps')).json();
    names = [...applications, ...onlyHistories];
  } catch (error) {
    isKnown = error.status === 403;
    if (!isKnown && place.querySelector('select')) return false;
    // A token that is limited to some keys cannot list the applications, but the error names its own.
    const owners = grantsOf(error).map(({ owner }) => owner);
    names = [...new Set(owners.filter(Boolean))];
    if (!application && names.length > 0 && !owners.includes(null) && !hasUnsavedEdit())
      location.replace(`${location.pathname}?application=${names[0]}${location.hash}`);
  }
  if (application && !names.includes(application)) names.push(application);
  place.querySelector('select')?.remove();
  if (names.length === 0) return isKnown;
  const choice = el('select', { 'aria-label': 'Application', onchange: choose },
    el('option', { value: '' }, 'Ordinary keys'),
    ...names.map(name => el('option', { value: name }, `Application ${name}`)));
  choice.value = application ?? '';
  place.append(choice);
  return isKnown;

  async function choose() {
    const name = choice.value;
    // The list must name this page's application: the user may stay, or return to it with the Back button.
    choice.value = application ?? '';
    if (await mayLeave()) location.href = `${location.pathname}${name ? `?application=${name}` : ''}#/keys`;
  }
}
