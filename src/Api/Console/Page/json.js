// Formats JSON without changing it: JSON.parse would round long numbers and drop repeated names.

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/gs;
const INDENT = '  ';

/** Why the text is not JSON; null if it is. */
export function jsonError(text) {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return error.message;
  }
}

/** The strings, numbers, words and punctuation of valid JSON. */
export const tokensOf = text => text.match(TOKEN) ?? [];

/** @returns the JSON of each member of an object, by its name. */
export function membersOf(text) {
  const members = {};
  let [depth, name, start] = [0, null, 0];
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    if (depth === 1 && (token === ',' || token === '}')) {
      if (name !== null) members[name] = text.slice(start, index);
      name = null;
    } else if (depth === 1 && token === ':') {
      start = index + 1;
    } else if (depth === 1 && name === null) {
      name = JSON.parse(token);
    }
    if (token === '{' || token === '[') depth++;
    else if (token === '}' || token === ']') depth--;
  }
  return members;
}

/** @returns the JSON of each item of an array. */
export function itemsOf(text) {
  const items = [];
  let [depth, start] = [0, 0];
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    if (depth === 1 && (token === ',' || token === ']')) items.push(text.slice(start, index));
    if (depth === 0 || (depth === 1 && token === ',')) start = index + 1;
    if (token === '{' || token === '[') depth++;
    else if (token === '}' || token === ']') depth--;
  }
  return items.filter(item => item.trim() !== '');
}

/** The text without white space between its tokens, cut after about so many characters. */
export function shortJson(text, most) {
  let result = '';
  for (const [token] of text.matchAll(TOKEN)) {
    result += token;
    if (result.length > most) break;
  }
  return result;
}

/** One member a line. Short lists and objects without others inside stay on one line. */
export function formatJson(text) {
  const tokens = tokensOf(text);
  let [depth, result] = [0, ''];
  const line = () => `\n${INDENT.repeat(depth)}`;
  for (let i = 0; i < tokens.length; i++) {
    const token = tokens[i];
    if (token === '{' || token === '[') {
      const short = onOneLine(tokens, i, depth);
      if (short) {
        result += short.text;
        i = short.end;
        continue;
      }
      depth++;
      result += token + line();
    } else if (token === '}' || token === ']') {
      depth--;
      result += line() + token;
    } else if (token === ',') {
      result += token + line();
    } else {
      result += token === ':' ? ': ' : token;
    }
  }
  return result;
}

function onOneLine(tokens, start, depth) {
  let text = tokens[start];
  for (let i = start + 1; i < tokens.length && text.length < 60 - 2 * depth; i++) {
    const token = tokens[i];
    if (token === '{' || token === '[') return null;
    if (token === '}' || token === ']')
      return { text: token === '}' && i > start + 1 ? `{ ${text.slice(1)} }` : text + token, end: i };
    text += token === ',' ? ', ' : token === ':' ? ': ' : token;
  }
  return null;
}
