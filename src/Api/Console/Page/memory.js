// What a view keeps across the Back button and a reload. It belongs to this tab, and to the application that it shows.

import { application } from './api.js';

const nameOf = view => `orleanskv.${view}.${application ?? ''}`;

/** @returns null if nothing is kept. */
export const recall = view => JSON.parse(sessionStorage.getItem(nameOf(view)));

export const remember = (view, state) => sessionStorage.setItem(nameOf(view), JSON.stringify(state));
