// The collections of the Redis port, whose commands fail on a value that is not in the format of
// src/Engine/Drafts/CollectionJson.cs.

import { jsonError, tokensOf } from './json.js';

const KINDS = new Map([
  ['application/vnd.orleanskv.hash+json', { name: 'hash', opening: '{', shape: 'object', example: '{"age": "37"}' }],
  ['application/vnd.orleanskv.list+json', { name: 'list', opening: '[', shape: 'array', example: '["37"]' }],
  ['application/vnd.orleanskv.set+json', { name: 'set', opening: '[', shape: 'array', example: '["37"]' }],
  ['application/vnd.orleanskv.zset+json',
    { name: 'sorted set', opening: '{', shape: 'object', example: '{"ada": "1.5"}', hasScores: true }],
]);
const BASE64 = 'base64:';
const SCORE = /^[+-]?((\d+\.?\d*|\.\d+)(e[+-]?\d+)?|inf|infinity)$/i;

/** Why the bytes must not be stored under this type; null if they may. */
export function collectionError(type, data) {
  const kind = KINDS.get(type.trim().toLowerCase());
  const fault = kind && faultOf(kind, data);
  return fault ? `${fault} A Redis ${kind.name} is a JSON ${kind.shape} of strings, such as ${kind.example}.` : null;
}

function faultOf({ name, opening, shape, hasScores }, data) {
  let text;
  try {
    text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(data);
  } catch {
    return 'This is not UTF-8.';
  }
  if (text.startsWith('\uFEFF')) return 'This begins with a byte order mark.';
  if (jsonError(text) !== null) return `This is not JSON: ${jsonError(text)}.`;
  const [first, ...rest] = tokensOf(text);
  if (first !== opening) return `This is not an ${shape}.`;
  if (rest.length === 1) return `Redis has no empty ${name}: delete the key instead.`;
  for (const token of rest.slice(0, -1)) {
    if (token === ',' || token === ':') continue;
    if (token === '{' || token === '[') return 'Objects and arrays cannot be nested.';
    if (token[0] !== '"') return `${token} needs quotes.`;
    const string = JSON.parse(token);
    if (/\p{Cs}/u.test(string)) return 'A string has an unpaired surrogate.';
    if (string.startsWith(BASE64) && !isBase64(string.slice(BASE64.length).replace(/[ \t\r\n]/g, '')))
      return `A string begins with ${BASE64} but the rest is not base64.`;
  }
  const wrong = hasScores ? Object.values(JSON.parse(text)).find(score => !isScore(score)) : undefined;
  return wrong === undefined ? null : `The score "${wrong}" is not a number.`;
}

const isScore = text => SCORE.test(text) && (/inf/i.test(text) || Number.isFinite(Number(text)));

const isBase64 = text => text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text);
