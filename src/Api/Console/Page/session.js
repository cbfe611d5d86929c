// The token of the user. It is kept for this tab only, and is deleted when the tab is closed.

import { el } from './dom.js';
import { openDialog } from './dialog.js';

const NAME = 'orleanskv.token';
const MALFORMED = 'The token is malformed: it has a character that no token has, such as a curly quote.';

let open = null;
let signedIn = Promise.withResolvers();

/** Resolves when the user has entered another token. */
export const nextSignIn = () => signedIn.promise;

export const isSignedIn = () => sessionStorage.getItem(NAME) !== null;

export function signOut() {
  sessionStorage.clear(); // what the views remember names keys
  location.reload();
}

export function authorization() {
  const token = sessionStorage.getItem(NAME);
  return token === null ? {} : { Authorization: `Bearer ${token}` };
}

/**
 * Asks for a token, once for all requests that wait for one.
 * @param reason why the last token was refused.
 * @param refused the header that was refused; if another one has been entered since, nothing is asked.
 * @returns whether to repeat the request.
 */
export async function signIn(reason, refused) {
  if (authorization().Authorization !== refused) return true;
  open ??= ask(refused && reason || 'This cluster serves only users with a token.').finally(() => { open = null; });
  return await open;
}

async function ask(reason) {
  const input = el('input', {
    type: 'password', name: 'token', required: true, autocomplete: 'off', spellcheck: 'false', oninput: check,
  });
  const malformed = el('p', { class: 'failure', role: 'alert', hidden: true }, MALFORMED);
  const isEntered = await openDialog({
    title: 'Sign in',
    content: [
      el('p', {}, reason),
      el('label', { class: 'field' }, 'Token', input),
      malformed,
      el('p', { class: 'hint' }, 'The token is kept in this tab only, until you close it.'),
    ],
    action: 'Sign in',
  });
  if (!isEntered) return false;
  sessionStorage.setItem(NAME, input.value.trim());
  signedIn.resolve();
  signedIn = Promise.withResolvers();
  return true;

  /** A browser cannot send other characters in a header, and fails as if the node were unreachable. */
  function check() {
    malformed.hidden = /^[ -~]*$/.test(input.value.trim());
    input.setCustomValidity(malformed.hidden ? '' : MALFORMED);
  }
}
