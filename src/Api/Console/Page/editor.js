// Creates and edits a value. A change is made only to the revision that the user has seen.

import { heading, keyAddress } from './address.js';
import { RequestError, isRejection, keyPath, newId, send } from './api.js';
import { collectionError } from './collection.js';
import { el, setText } from './dom.js';
import { jsonError } from './json.js';
import { Refusal, run } from './message.js';
import { checkJson, needsConversion, standardJson, syntaxError } from './syntax.js';
import { count, time } from './text.js';
import { expiryQuery, expiryText, hasExpired, ttlFields } from './ttl.js';
import { guardEdit, mayCancel, mayLeave, releaseEdit, sendEdit } from './unsaved.js';
import { editable, readValue, showValue } from './value.js';

const JSON_TYPE = 'application/json';
const TEXT_TYPE = 'text/plain';
const TYPES = [JSON_TYPE, TEXT_TYPE, 'text/markdown', 'application/xml', 'application/octet-stream'];
const CONVERTED = 'The file will be converted to standard JSON in UTF-8, without comments. To store its bytes as they '
  + 'are, choose the type application/octet-stream.';

/** Whether a value of this type must be JSON: as for the node, parameters and case do not matter. */
const isJson = type => type.split(';')[0].trim().toLowerCase() === JSON_TYPE;

/** @param created is called with the new key, `close` if there is none. */
export function showCreation(place, prefix, created, close) {
  const fields = valueFields({ type: TEXT_TYPE, text: '', isNew: true });
  const expiry = ttlFields();
  const name = el('input', {
    name: 'key', required: true, value: prefix, autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false',
  });
  const message = el('div');
  const namesInDoubt = new Set();
  let last = null; // sending the same request again is a retry, whatever was typed in between
  const create = async () => {
    const edited = await fields.read();
    const { body, type, query } = request(edited);
    const ttl = expiry.read();
    const path = keyPath(name.value, ttl === 'none' ? query : `${query}&ttl=${ttl}`);
    if (last?.path !== path || !isSameValue(last.edited, edited)) last = { id: newId(), path, edited };
    const headers = { 'Content-Type': type, 'If-None-Match': '*', 'Idempotency-Key': last.id };
    try {
      await sendEdit(() => send('PUT', path, { body, headers }));
    } catch (error) {
      if (!isRejection(error)) namesInDoubt.add(name.value);
      throw error;
    }
    if (!message.isConnected) return; // the user has left, and may be editing another key
    releaseEdit();
    created(name.value);
  };
  const exists = error => {
    if (error.type !== 'condition-failed') return false;
    const show = el('a', { href: keyAddress(name.value) }, 'Show it');
    const advice = namesInDoubt.has(name.value)
      ? ['Your earlier attempt may have created it. ', show, '.']
      : [show, ', or choose another name.'];
    message.replaceChildren(
      el('div', { class: 'failure', role: 'alert' }, el('p', {}, 'This key already exists. ', ...advice)));
    return true;
  };
  const back = async event => {
    event.preventDefault();
    if (!await mayLeave()) return;
    close();
    location.hash = '#/keys';
  };
  place.turn = {};
  place.replaceChildren(
    el('header', {},
      el('a', { class: 'back', href: '#/keys', onclick: back }, '‹ All keys'),
      el('h1', {}, 'New key')),
    form({
      fields: [el('label', { class: 'field' }, 'Key', name), ...fields.elements, expiry.element],
      message, label: 'Create', close,
      submit: form => run(form, message, create, exists),
    }));
  name.focus();
}

/** Shows a form that pushes a job. `pushed` is called with its key; `close` if the user cancels. */
export function showPush(place, queue, pushed, close) {
  const fields = valueFields({ type: TEXT_TYPE, text: '', isNew: true });
  const delay = el('input', { name: 'delay', type: 'number', min: 0, step: 'any', placeholder: 'None' });
  const message = el('div');
  let last = null; // sending the same request again is a retry, whatever was typed in between
  const push = async () => {
    const edited = await fields.read();
    const { body, type, query } = request(edited);
    const later = delay.valueAsNumber > 0 ? `&delay=${delay.valueAsNumber.toFixed(3)}` : '';
    const path = `/_/push?prefix=${encodeURIComponent(queue)}${query}${later}`;
    if (last?.path !== path || !isSameValue(last.edited, edited)) last = { id: newId(), path, edited };
    const headers = { 'Content-Type': type, 'Idempotency-Key': last.id };
    let response;
    await sendEdit(async () => { response = await send('POST', path, { body, headers }); });
    if (!message.isConnected) return; // the user has left, and may be editing a key
    releaseEdit();
    pushed((await response.json()).key);
  };
  place.replaceChildren(form({
    fields: [...fields.elements, el('label', { class: 'field' }, 'Delay in seconds', delay)],
    message, label: 'Push', close,
    submit: form => run(form, message, push),
  }));
  fields.focus();
}

/** @param showAgain shows the value again, whether it was saved or not; `changed` is called if it was. */
export function showEditor(place, value, showAgain, changed) {
  const close = async () => {
    if (!message.isConnected) return; // the user has left, and may be editing another key
    releaseEdit();
    await showAgain();
  };
  const fields = valueFields({ ...value, text: value.kind === 'binary' ? null : editable(value) });
  const message = el('div');
  const hint = el('span', { class: 'hint' }, conditionText(value, value));
  let base = value;
  let expiry = value; // the value whose expiry a save stores
  let last = null; // sending the same request again is a retry, whatever was typed in between
  let wasSent = false; // such an edit may still take effect, so undoing it needs a write
  const save = async () => {
    const edited = await fields.read();
    const isUnchanged = !wasSent && isSameValue(edited, value);
    if (isUnchanged && (await readValue(value.key))?.revision === value.revision) return close();
    const { body, type, query } = request(edited);
    if (!last || !isSameValue(last.edited, edited)) last = { id: newId(), edited };
    const condition = base.revision === null ? { 'If-None-Match': '*' } : { 'If-Match': `"${base.revision}"` };
    const headers = { 'Content-Type': type, 'Idempotency-Key': last.id, ...condition };
    wasSent = true;
    await sendEdit(() => send('PUT', keyPath(value.key, query + expiryQuery(expiry)), { body, headers }));
    changed();
    await close();
  };
  const submit = form => run(form, message, save, async error => {
    if (!(error instanceof RequestError) || error.type !== 'condition-failed') return false;
    const current = await readValue(value.key).catch(() => undefined);
    if (current === undefined) return false; // the user must still learn that nothing was saved
    message.replaceChildren(conflict(base, expiry, current, close, chosen => {
      // An expiry that has passed meanwhile would delete the key, so the old condition brings the choice back.
      if (!hasExpired(chosen)) [base, expiry, last] = [current ?? { revision: null }, chosen, null];
      setText(hint, conditionText(base, expiry));
      submit(form);
    }));
    message.firstChild.scrollIntoView({ block: 'nearest' });
    return true;
  });
  place.turn = {};
  place.replaceChildren(heading(value.key), form({
    fields: fields.elements, message, label: 'Save', close, submit, hint,
  }));
  fields.focus();
}

const conditionText = ({ revision }, { expiresAt }) =>
  `Saved only if the key ${revision === null ? 'does not exist' : `is still at revision ${count(revision)}`}.`
    + (expiresAt ? ` It expires on ${time(expiresAt)}.` : '');

/** @throws {Refusal} */
export function request({ data, type }) {
  const error = collectionError(type, data);
  if (error) throw new Refusal(error);
  if (isJson(type)) checkJson(data);
  // Without "raw", the node would expect JSON in an envelope, which cannot carry the white space around it.
  return { body: new Blob([data]), type, query: isJson(type) ? '&raw' : '' };
}

const isSameValue = (one, other) => one.type === other.type && one.data.length === other.data.length
  && one.data.every((byte, at) => byte === other.data[at]);

/**
 * Shows what the other writer has stored, so that the user can choose the value and, if they differ, the expiry.
 * @param mine the value whose expiry the user was about to store.
 * @param overwrite gets the value whose expiry the user has chosen.
 */
function conflict(base, mine, current, discard, overwrite) {
  const candidates = [current, mine].filter(one => one && !hasExpired(one));
  const choices = [...new Map(candidates.map(one => [one.expiresAt?.getTime(), one])).values()];
  if (choices.length === 0) choices.push({ expiresAt: null });
  const action = current ? 'Replace it with mine' : 'Create it with my value';
  const labelOf = ({ expiresAt }) => expiresAt ? `${action}, and expire on ${time(expiresAt)}`
    : mine.expiresAt || current?.expiresAt ? `${action}, and never expire` : action;
  const edited = base.revision === null ? '' : `You edited revision ${count(base.revision)}. `;
  return el('section', { class: 'conflict', role: 'alert' },
    el('h2', {}, current ? 'The key has changed in the meantime' : 'The key was deleted, or has expired'),
    el('p', {}, current
      ? `${edited}Revision ${count(current.revision)} has this value:`
      : 'You can create it again with your value, or leave it deleted.'),
    current && showValue(current),
    current && el('p', {}, `Type: ${current.type}. Expires: ${expiryText(current)}.`),
    el('div', { class: 'actions' },
      el('button', { type: 'button', onclick: discard }, current ? 'Keep this value' : 'Leave it deleted'),
      choices.map(one =>
        el('button', { type: 'button', class: 'danger', onclick: () => overwrite(one) }, labelOf(one)))));
}

function form({ fields, message, label, close, submit, hint }) {
  return guardEdit(el('form', {
    class: 'editor',
    onsubmit: event => { event.preventDefault(); submit(event.currentTarget); },
    onkeydown: event => {
      if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
    },
  }, fields, message, el('div', { class: 'actions' },
    el('button', { type: 'submit', class: 'main' }, label),
    el('button', { type: 'button', onclick: async () => { if (await mayCancel()) close(); } }, 'Cancel'),
    hint)));
}

/** Text that was not meant as JSON is rarely a valid object or array. */
const typeOf = text => /^\s*[{[]/.test(text) && jsonError(text) === null ? JSON_TYPE : TEXT_TYPE;

/**
 * @param text null: the value is binary and can only be replaced by a file.
 * @param data the stored bytes, which are kept unless the text is edited: it is formatted, and has other line ends.
 * @param isNew the type follows the value until the user chooses one.
 */
function valueFields({ type, text, data, isNew = false }) {
  let isChosen = !isNew;
  const kind = el('input', {
    name: 'type', list: 'types', required: true, value: type, autocomplete: 'off',
    oninput: () => { isChosen = true; check(); },
  });
  const area = el('textarea', { name: 'value', rows: 12, spellcheck: 'false', oninput: write });
  const file = el('input', { type: 'file', name: 'file', onchange: choose });
  const breaks = text?.includes('\r\n') ? '\r\n' : '\n'; // a textarea has only \n
  area.value = text ?? '';
  const shown = area.value;
  const mixed = text !== null && shown.replaceAll('\n', breaks) !== text
    && el('p', { class: 'hint' }, `If you edit this text, all lines end with ${breaks === '\n' ? 'LF' : 'CRLF'}.`);
  const converted = el('p', { class: 'hint', hidden: true }, CONVERTED);
  return {
    elements: [
      text !== null && el('label', { class: 'field' }, 'Value', area), mixed,
      el('label', { class: 'field' }, text === null ? 'Replace the bytes by a file' : 'Or a file', file), converted,
      el('label', { class: 'field' }, 'Type', kind,
        el('datalist', { id: 'types' }, TYPES.map(value => el('option', { value })))),
    ],
    focus: () => (text === null ? file : area).focus(),
    read: async () => {
      if (file.files[0]) {
        const saved = new Uint8Array(await file.files[0].arrayBuffer());
        return { data: isJson(kind.value) ? standardJson(saved) : saved, type: kind.value };
      }
      const isKept = data && area.value === shown;
      return { data: isKept ? data : new TextEncoder().encode(area.value.replaceAll('\n', breaks)), type: kind.value };
    },
  };

  function write() {
    if (!isChosen) kind.value = typeOf(area.value);
    check();
  }

  function choose() {
    area.disabled = file.files.length > 0;
    if (file.files[0]) kind.value = file.files[0].type || 'application/octet-stream';
    check();
  }

  function check() {
    const error = isJson(kind.value) && !area.disabled && text !== null ? syntaxError(area.value) : null;
    area.setCustomValidity(error ? `This is not JSON: ${error}. Correct it, or choose the type text/plain.` : '');
    checkFile();
  }

  async function checkFile() {
    const [chosen] = file.files;
    const isConverted = chosen && isJson(kind.value) && needsConversion(new Uint8Array(await chosen.arrayBuffer()));
    if (chosen === file.files[0]) converted.hidden = !(isConverted && isJson(kind.value));
  }
}
