// The time to live of a key: how long it has left, and the fields that set it.

import { el } from './dom.js';
import { duration, time } from './text.js';

const UNITS = { minutes: 60, hours: 3600, days: 86400, seconds: 1 };

/** Seconds until a value expires by the clock of its node, which may differ from the browser's. */
export const secondsLeft = ({ expiresAt, readAt, nodeTime }) =>
  (expiresAt - nodeTime - (performance.now() - readAt)) / 1000;

export function expiryText(value) {
  if (!value.expiresAt) return 'Never';
  const left = secondsLeft(value);
  return left <= 0 ? 'Expired' : `In ${duration(left)} (${time(value.expiresAt)})`;
}

/** The time of day counts too, because the monotonic clock may stop while the machine sleeps. */
export const hasExpired = value => Boolean(value?.expiresAt)
  && (secondsLeft(value) <= 0 || value.expiresAt - value.nodeTime <= Date.now() - value.readAtTimeOfDay);

/** The query parameter that gives a write exactly the expiry of a value. */
export const expiryQuery = ({ expiresAt }) => expiresAt ? `&expiresAt=${expiresAt.toISOString()}` : '';

/**
 * @param isOptional whether the time starts empty, which leaves the expiry of an existing key as it is.
 * @returns the element, and `read()`: seconds as text, "none" for a key that never expires, or null for no change.
 */
export function ttlFields({ isOptional = false } = {}) {
  const amount = el('input', {
    type: 'number', name: 'amount', min: '0.001', step: 'any', 'aria-label': 'Time',
    ...isOptional ? { placeholder: 'Unchanged', autofocus: true } : { required: true, value: 1 },
  });
  const units = el('select', { 'aria-label': 'Unit' },
    Object.keys(UNITS).map(name => el('option', { selected: name === 'hours' }, name)));
  const expires = el('select', { name: 'expires', 'aria-label': 'Expiry', onchange: update },
    el('option', { value: 'never' }, 'Never'), el('option', { value: 'after', selected: isOptional }, 'After'));
  update();
  return {
    element: el('div', { class: 'field' }, 'Expires', el('span', { class: 'together' }, expires, amount, units)),
    read,
  };

  function read() {
    if (expires.value === 'never') return 'none';
    return amount.value === '' ? null : String(+(amount.value * UNITS[units.value]).toFixed(3));
  }

  function update() {
    amount.hidden = amount.disabled = units.hidden = units.disabled = expires.value === 'never';
  }
}
