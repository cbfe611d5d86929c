// Reads a value with its type, and shows it: JSON formatted, text as it is, anything else as bytes.

import { RequestError, keyPath, send } from './api.js';
import { el } from './dom.js';
import { formatJson, jsonError, shortJson } from './json.js';
import { bytes, visible } from './text.js';

/** Longer values are cut until the user asks for the rest: a browser is slow with a million characters. */
const SHOWN_CHARACTERS = 50_000;
const SHOWN_BYTES = 2048;
const ROW = 16;
const PREVIEW = 200;
const IMAGES = ['image/png', 'image/jpeg', 'image/gif', 'image/webp', 'image/avif'];

/**
 * @param revision one from the key's history; 0: the current one.
 * @returns the value with its type, revision and expiry; null if there is no such key.
 */
export async function readValue(key, signal, revision = 0) {
  let response;
  try {
    response = await send('GET', keyPath(key, revision ? `&raw&rev=${revision}` : '&raw'), { signal });
  } catch (error) {
    if (error instanceof RequestError && error.type === 'no-such-key') return null;
    throw error;
  }
  const data = new Uint8Array(await response.arrayBuffer());
  const type = response.headers.get('Content-Type') ?? 'application/octet-stream';
  const text = decode(data);
  const expires = response.headers.get('Expires-At');
  return {
    key, type, data, text,
    kind: text === null ? 'binary' : isJson(type) && jsonError(text) === null ? 'json' : 'text',
    // A number has 53 bits, and a revision 63. A proxy that compresses answers has put W/ before it.
    revision: BigInt(response.headers.get('ETag').replace(/^W\/|"/g, '')),
    expiresAt: expires && new Date(expires),
    // The Date header has whole seconds, and may come from the clock of a proxy.
    nodeTime: new Date(response.headers.get('Store-Time') ?? response.headers.get('Date')),
    readAt: performance.now(),
    readAtTimeOfDay: Date.now(),
  };
}

/** The text of a value as it is edited. */
export const editable = value => value.kind === 'json' ? formatJson(value.text) : value.text;

/** The lines in which two values are compared. */
export const linesOf = value => (value.kind === 'binary' ? hex(value.data) : editable(value)).split('\n');

export function showValue(value) {
  if (value.data.length === 0) return el('p', { class: 'empty' }, 'The value is empty.');
  if (value.kind === 'binary') return showBytes(value);
  const text = editable(value);
  return cut(text.length > SHOWN_CHARACTERS, value, isCut => isCut ? `${text.slice(0, SHOWN_CHARACTERS)}…` : text);
}

/** The start of a value on one line, from the JSON of the members of an event or a listed entry. */
export function previewOf({ reason, value = reason ?? '', encoding }) {
  const text = encoding ? '(bytes)' : value.startsWith('"') ? JSON.parse(value) : shortJson(value, PREVIEW);
  return visible(text.length > PREVIEW ? `${text.slice(0, PREVIEW)}…` : text);
}

const isJson = type => /^application\/(?:[\w.+-]+\+)?json\b/i.test(type);

function decode(data) {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(data);
    return /[\0-\x08\x0e-\x1a\x1c-\x1f]/.test(text) ? null : text;
  } catch {
    return null;
  }
}

function showBytes(value) {
  const dump = cut(value.data.length > SHOWN_BYTES, value,
    isCut => hex(isCut ? value.data.subarray(0, SHOWN_BYTES) : value.data));
  if (!IMAGES.includes(value.type)) return dump;
  const source = URL.createObjectURL(new Blob([value.data], { type: value.type }));
  const release = () => URL.revokeObjectURL(source);
  const image = el('img', {
    class: 'preview', src: source, alt: 'The value as an image', onload: release, onerror: release,
  });
  return el('div', {}, image, dump);
}

function cut(isLong, value, write) {
  const text = el('pre', { class: `value ${value.kind}`, tabindex: 0, 'aria-label': 'Value' }, write(isLong));
  if (!isLong) return text;
  const all = el('button', { onclick: () => { text.textContent = write(false); all.remove(); } },
    `Show all ${bytes(value.data.length)}`);
  return el('div', {}, text, all);
}

/** "00000010  6f 6b 76 …  okv…": offset, bytes, and the printable ones as text. */
function hex(data) {
  const lines = [];
  for (let at = 0; at < data.length; at += ROW) {
    const row = Array.from(data.subarray(at, at + ROW));
    const digits = row.map(byte => byte.toString(16).padStart(2, '0')).join(' ').padEnd(ROW * 3 - 1);
    const text = row.map(byte => byte > 31 && byte < 127 ? String.fromCharCode(byte) : '·').join('');
    lines.push(`${at.toString(16).padStart(6, '0')}  ${digits}  ${text}`);
  }
  return lines.join('\n');
}
