// Checks JSON, and converts files as kv does. JSON.parse gives no position in some browsers, and ignores depth.

import { Refusal } from './message.js';
import { count, visible } from './text.js';

/** The deepest nesting that a node accepts. */
const DEPTH = 1000;

/** A string, which may be unclosed; a comment; punctuation; a word; or any other character except white space. */
const TOKEN = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"?|\/\/[^\r\n]*|\/\*[^]*?\*\/|[\w.+-]+|[^ \t\r\n]/gu;
const YAML = /^(?:[ \t]*(?:#.*)?\r?\n)*[ \t]*(?:%YAML|---|-|[\w.-]+:)(?:\s|$)/;
const CLOSING = { '{': '}', '[': ']' };

/** @returns what is wrong with the text and where, as a phrase; null if a node accepts it as JSON. */
export const syntaxError = text => scan(text, false).error ?? null;

/**
 * Converts a JSON file to standard JSON in UTF-8. Its layout is kept, unless it has comments or trailing commas.
 * @throws {Refusal}
 */
export function standardJson(data) {
  const text = decodeFile(data);
  const { error, tokens, isStandard } = scan(text, true);
  if (error) throw new Refusal(`The file is not JSON: ${error}.`);
  return new TextEncoder().encode(isStandard ? text : tokens.join(''));
}

/** Whether standardJson would return other bytes. A file that it rejects is not converted. */
export function needsConversion(data) {
  try {
    const converted = standardJson(data);
    return converted.length !== data.length || converted.some((byte, at) => byte !== data[at]);
  } catch (error) {
    if (error instanceof Refusal) return false;
    throw error;
  }
}

/** @throws {Refusal} unless the bytes are standard JSON in UTF-8. */
export function checkJson(data) {
  const error = syntaxError(decode(data, 'utf-8', 'value', true));
  if (error) throw new Refusal(`The value is not JSON: ${error}.`);
}

/** A file is UTF-8, unless it begins with the byte order mark of UTF-16. */
function decodeFile(data) {
  const [first, second] = data;
  if (first === 0xff && second === 0xfe) return decode(data, 'utf-16le', 'file');
  if (first === 0xfe && second === 0xff) return decode(data, 'utf-16be', 'file');
  if (data.includes(0))
    throw new Refusal('The file is not JSON: it has zero bytes, as in UTF-16 with no byte order mark. Use UTF-8.');
  return decode(data, 'utf-8', 'file');
}

function decode(data, encoding, noun, keepsMark = false) {
  try {
    return new TextDecoder(encoding, { fatal: true, ignoreBOM: keepsMark }).decode(data);
  } catch {
    throw new Refusal(`The ${noun} is not JSON: it is not valid ${encoding.toUpperCase()}.`);
  }
}

/**
 * @param isLenient whether comments and trailing commas are dropped instead of rejected.
 * @returns `{ error }`, or the tokens that were kept and whether those are all.
 */
function scan(text, isLenient) {
  if (YAML.test(text)) return { error: 'it looks like YAML' };
  const [tokens, open] = [[], []];
  let [expected, isStandard] = ['value', true];
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    const failure = why => ({ error: `${why} at ${placeOf(text, index)}` });
    const isClosing = token === open.at(-1);
    if (/^\/[/*]/.test(token)) {
      if (!isLenient) return failure('there is a comment');
      isStandard = false;
      continue;
    }
    if (isClosing && tokens.at(-1) === ',') {
      if (!isLenient) return failure(`there is a trailing comma before ${token}`);
      isStandard = false;
      tokens.pop();
      expected = 'comma';
    }
    if (isClosing && (expected === 'comma' || CLOSING[tokens.at(-1)] === token)) {
      open.pop();
      expected = 'comma';
    } else if (expected === 'value' && (token === '{' || token === '[')) {
      if (open.push(CLOSING[token]) > DEPTH) return failure(`it is nested deeper than ${count(DEPTH)} levels`);
      expected = token === '{' ? 'name' : 'value';
    } else {
      const next = follow(expected, token, open.at(-1));
      if (next === null) return failure(unexpected(token, expected, open.at(-1)));
      expected = next;
    }
    tokens.push(token);
  }
  if (tokens.length === 0) return { error: 'it is empty' };
  if (open.length > 0) return { error: `${open.at(-1)} is missing at ${placeOf(text, text.trimEnd().length)}` };
  return { tokens, isStandard };
}

/** @returns what is expected after a token that is not a bracket; null if the token is not allowed here. */
function follow(expected, token, closing) {
  switch (expected) {
    case 'value': return isScalar(token) ? 'comma' : null;
    case 'name': return token[0] === '"' && isScalar(token) ? 'colon' : null;
    case 'colon': return token === ':' ? 'value' : null;
    default: return token !== ',' || !closing ? null : closing === '}' ? 'name' : 'value';
  }
}

function isScalar(token) {
  try {
    JSON.parse(token);
    return true;
  } catch {
    return false;
  }
}

function unexpected(token, expected, closing) {
  if (token === '\uFEFF') return 'there is a byte order mark';
  if (token[0] === '"' && !isScalar(token))
    return 'a string is not closed, or has a control character or a bad escape,';
  const wanted = {
    value: 'a value', name: 'a name in double quotes', colon: 'a colon',
    comma: closing ? `a comma or ${closing}` : 'the end',
  };
  return `expected ${wanted[expected]}, but found ${visible(token.slice(0, 20))}`;
}

function placeOf(text, index) {
  const lines = text.slice(0, index).split(/\r\n|\r|\n/);
  return `line ${lines.length}, column ${[...lines.at(-1)].length + 1}`;
}
