// The only place that sends requests: credentials, time limits, and errors in plain words.

import { authorization, signIn } from './session.js';

/** The application whose keys the page shows; null: the ordinary keys. */
export const application = new URLSearchParams(location.search).get('application') || null;

/**
 * Why a request failed. `detail` is a sentence for the user; `status` is 0 if no node answered. A node's rejection may
 * add its `problemCode`, and the `prefixes` that the token allows.
 */
export class RequestError extends Error {
  constructor(status, type, detail) {
    super(detail);
    Object.assign(this, { status, type });
  }
}

/** Whether a failed attempt was definitely not applied. A proxy's 503 has none of our types, and proves nothing. */
export const isRejection = error => (error.status >= 400 && error.status < 500)
  || ([503, 507].includes(error.status) && error.type !== 'unknown');

/**
 * @param options body, headers, signal; `seconds` until the request is given up, 0 for a stream; `check` may throw
 *   before each attempt, which matters after the user has been asked to sign in; `beforeSignIn` is called before the
 *   user is asked, and may throw instead.
 * @returns the Response, if its status is 2xx.
 * @throws {RequestError}
 */
export async function send(method, path, { body, headers = {}, signal, seconds = 15, check, beforeSignIn } = {}) {
  if (application && /^\/_\/(keys?|watch|folder|delete|history|push|queue|dead|dead\/retry)\?/.test(path)) {
    // With a name such as a/../b, the browser or a proxy would turn the path into that of other keys.
    if (!/^\w[\w.-]*$/.test(application))
      throw new RequestError(400, 'bad-request', `'${application}' is not the name of an application.`);
    path = `/_/apps/${application}${path}`;
  }
  for (;;) {
    check?.();
    const sent = authorization();
    const age = ageHeader(headers);
    const all = { ...headers, ...age, ...sent };
    // Every retry states its age, so no receipt is needed. One would also replay a rejection that no longer applies.
    if ('Idempotency-Key' in headers) all['Idempotency-Receipt'] = 'none';
    const response = await answer(method, path, { body, headers: all, signal, seconds });
    if (isFromProxy(response))
      throw noAnswer(method, 'A proxy answered instead of the node; you may have to sign in, in another tab.');
    if (response.ok) return response;
    const error = await explain(response);
    if (error.type === 'gateway') throw noAnswer(method, error.message);
    // After a rejected first attempt, the next one is a first attempt again.
    if (!age && isRejection(error)) firstAttempts.delete(headers['Idempotency-Key']);
    if (response.status !== 401) throw error;
    beforeSignIn?.(error);
    if (!await signIn(error.message, sent.Authorization)) throw error;
  }
}

/** When each id was first sent, by the monotonic clock and by the time of day. */
const firstAttempts = new Map();

/**
 * The header that lets a node refuse a retry whose first attempt it has forgotten. A change that is conditional on a
 * revision needs none, because it cannot succeed twice.
 * @returns null unless the request is a retry that needs it.
 */
function ageHeader({ 'Idempotency-Key': id, 'If-Match': revision }) {
  if (!id || revision) return null;
  const first = firstAttempts.get(id);
  if (!first) {
    firstAttempts.set(id, { monotonic: performance.now(), timeOfDay: Date.now() });
    return null;
  }
  // The monotonic clock may stop while the machine sleeps, and the time of day may be set back.
  const milliseconds = Math.max(1, performance.now() - first.monotonic, Date.now() - first.timeOfDay);
  return { 'Idempotency-Age': (milliseconds / 1000).toFixed(3) };
}

/** The path of a key: as a parameter, because browsers and proxies fold a path such as a/../b. */
export const keyPath = (key, query = '') => `/_/key?name=${encodeURIComponent(key)}${query}`;

/** A retry with the same id is applied once. crypto.randomUUID exists on HTTPS and localhost only. */
export const newId = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), byte => byte.toString(16).padStart(2, '0')).join('');

async function answer(method, path, { body, headers, signal, seconds }) {
  const limits = [signal, seconds > 0 && AbortSignal.timeout(seconds * 1000)].filter(Boolean);
  try {
    const response = await fetch(
      path, { method, body, headers, redirect: 'manual', signal: AbortSignal.any(limits), cache: 'no-store' });
    if (seconds === 0 || response.type === 'opaqueredirect') return response;
    // Read here, so that a connection that breaks in the middle is the same error as one that was never made.
    const data = await response.arrayBuffer();
    return new Response(data.byteLength > 0 ? data : null, response);
  } catch (error) {
    if (signal?.aborted) throw error;
    const what = error.name === 'TimeoutError' ? `did not answer within ${seconds} s` : 'cannot be reached';
    throw noAnswer(method, `The node ${what}.`);
  }
}

const isRead = method => method === 'GET' || method === 'HEAD';

/** Whether a proxy, such as a sign-in page, answered. A node never redirects, and its only HTML is a stored value. */
const isFromProxy = ({ type, ok, headers }) => type === 'opaqueredirect'
  || (ok && /^text\/html/i.test(headers.get('Content-Type')) && !/^(W\/)?"\d+"$/.test(headers.get('ETag')));

function noAnswer(method, reason) {
  if (isRead(method)) return new RequestError(0, 'no-answer', reason);
  const advice = 'The change may have taken effect. A retry does not apply it twice.';
  return new RequestError(0, 'outcome-unknown', `${reason} ${advice}`);
}

async function explain(response) {
  const failed = `The request failed with status ${response.status}.`;
  try {
    const problem = await response.json();
    const type = /^urn:orleanskv:(.+)/.exec(problem.type)?.[1] ?? 'unknown';
    const { detail, title, problemCode, prefixes } = problem;
    return Object.assign(new RequestError(response.status, type, detail ?? title ?? failed), { problemCode, prefixes });
  } catch {
    if (response.status === 413)
      return new RequestError(413, 'proxy-limit',
        'The value exceeds the limit of a proxy, so nothing was changed. In nginx, raise client_max_body_size.');
    // A node explains each of its own 5xx responses.
    if (response.status >= 500)
      return new RequestError(response.status, 'gateway', `A proxy answered with status ${response.status}.`);
    const isTooLong = response.status === 414 || response.status === 431;
    return new RequestError(response.status, 'unknown', isTooLong ? 'The key or prefix is too long.' : failed);
  }
}
