// Whose keys the page shows: the ordinary ones, or those of the application in its address, ?application=shop.

import { application, send } from './api.js';
import { el } from './dom.js';
import { mayLeave } from './unsaved.js';

/** Adds the choice to the bar, if there is one to make. */
export async function offerApplications(place) {
  let names = [];
  try {
    const { applications, onlyHistories = [] } = await (await send('GET', '/_/apps')).json();
    names = [...applications, ...onlyHistories];
  } catch {
    // A token that is limited to some keys cannot list them.
  }
  if (application && !names.includes(application)) names.push(application);
  if (names.length === 0) return;
  const choice = el('select', { 'aria-label': 'Application', onchange: choose },
    el('option', { value: '' }, 'Ordinary keys'),
    ...names.map(name => el('option', { value: name }, `Application ${name}`)));
  choice.value = application ?? '';
  place.append(choice);

  async function choose() {
    const name = choice.value;
    // The list must name this page's application: the user may stay, or return to it with the Back button.
    choice.value = application ?? '';
    if (await mayLeave()) location.href = `${location.pathname}${name ? `?application=${name}` : ''}#/keys`;
  }
}
