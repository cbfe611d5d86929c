// Numbers, sizes, times and names as people read them.

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
const STEPS = [['day', 86400], ['h', 3600], ['min', 60], ['s', 1]];

// One locale for the whole page: its words are English.
const whole = new Intl.NumberFormat('en');
const clock = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'long' });

export const NONE = '–';

/** @param number may be a BigInt. */
export const count = number => number == null ? NONE : whole.format(number);

export const keyCount = number => `${count(number)} ${number === 1 ? 'key' : 'keys'}`;

export function bytes(number) {
  if (number == null) return NONE;
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, number)) / 10));
  const value = number / 1024 ** power;
  return `${power > 0 && value < 10 ? value.toFixed(1) : Math.round(value)} ${UNITS[power]}`;
}

/** Below 10, tenths matter: 0.4 requests a second is not 0. */
export function rate(number) {
  if (number == null) return NONE;
  return number > 0 && number < 9.95 ? number.toFixed(1) : whole.format(Math.round(number));
}

export const percent = share => share == null ? NONE : `${Math.round(share * 100)}%`;

/** "3 h 12 min": the two largest units. */
export function duration(seconds) {
  if (seconds == null) return NONE;
  let rest = Math.max(0, Math.floor(seconds));
  const first = STEPS.findIndex(([, size]) => rest >= size);
  if (first < 0) return '0 s';
  return STEPS.slice(first, first + 2).map(([unit, size]) => {
    const number = Math.floor(rest / size);
    rest -= number * size;
    return number === 0 ? '' : `${number} ${unit === 'day' && number > 1 ? 'days' : unit}`;
  }).join(' ').trim();
}

export const time = date => clock.format(date);

/** A status begins with a small letter and has no full stop, because logs and `kv` put it into their own sentences. */
export const sentence = text => text ? `${text[0].toUpperCase()}${text.slice(1).replace(/\.?$/, '.')}` : '';

const HIDDEN = new RegExp([
  /[\p{Cc}\p{Cf}\p{Cs}\u2800]/u, // controls, also of the direction of text; the blank of Braille
  /^ | $|(?! )\p{Z}/u,
  /(?<!\p{Extended_Pictographic})\p{Default_Ignorable_Code_Point}/u,
  /\\(?=u\{)/u, // it would look like an escape
].map(pattern => pattern.source).join('|'), 'gu');

const escaped = character => `\\u{${character.codePointAt(0).toString(16)}}`;

/** What cannot be seen is shown as an escape: a name must not pose as another one. */
export function visible(name) {
  // Also an accent that is stored apart from its letter, as macOS does in file names.
  return name.replace(HIDDEN, escaped).replace(/(\P{M})(\p{M}+)/gu, (both, letter, marks) =>
    both.normalize() === both ? both : letter + Array.from(marks, escaped).join(''));
}

/** A typed prefix may end with a star, as in kv: "app/*" means "app/", and "app/**" means "app/*". */
export const prefixOf = pattern => pattern.replace(/\*$/, '');

/** A prefix as it is typed. Empty if it has line breaks: a field drops them, and the rest would name other keys. */
export const patternOf = prefix => /[\r\n]/.test(prefix) ? '' : prefix.replace(/\*$/, '**');
