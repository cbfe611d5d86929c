// Reads server-sent events by fetch, because EventSource cannot send a token.

import { RequestError, send } from './api.js';

/** Seconds to wait for the response, and then for more: an idle watch gets a heartbeat at least every 15 s. */
const CONNECTING = 5;
const SILENCE = 20;

/**
 * @param glance milliseconds without anything from the node after which the stream is left; 0: never.
 * @returns `{ name: 'open' }` once connected, and then each event as `{ name, id, data }`, until the node ends the
 *   stream.
 * @throws {RequestError} also if the node hangs.
 */
export async function* events(path, signal, glance = 0) {
  const left = new AbortController();
  let timer;
  const leaveAfter = (milliseconds, reason) => {
    clearTimeout(timer);
    timer = setTimeout(() => left.abort(reason), milliseconds);
  };
  const expectWithin = seconds =>
    leaveAfter(seconds * 1000, new RequestError(0, 'no-answer', `The node did not answer within ${seconds} s.`));
  const expectMore = () => glance > 0 ? leaveAfter(glance) : expectWithin(SILENCE);
  try {
    const response = await send('GET', path, {
      signal: AbortSignal.any([signal, left.signal]), seconds: 0,
      // The user's time to sign in does not count.
      check: () => expectWithin(CONNECTING), beforeSignIn: () => clearTimeout(timer),
    });
    expectMore();
    yield { name: 'open', id: null };
    yield* parse(lines(response.body, expectMore));
  } catch (error) {
    if (!left.signal.aborted) throw error;
    if (left.signal.reason instanceof RequestError) throw left.signal.reason;
  } finally {
    clearTimeout(timer);
    left.abort();
  }
}

async function* parse(stream) {
  let event = { name: 'message', id: null, data: [] };
  for await (const line of stream) {
    const [, field, text] = /^([^:]*):? ?(.*)$/s.exec(line);
    if (field === 'event') event.name = text;
    else if (field === 'id') event.id = text;
    else if (field === 'data') event.data.push(text);
    else if (line === '') {
      // An id without data is a heartbeat: the watch resumes there.
      if (event.data.length > 0 || event.id !== null) yield { ...event, data: event.data.join('\n') };
      event = { name: 'message', id: null, data: [] };
    }
  }
}

/** @param received is called for each part that arrives, even if it completes no line. */
async function* lines(body, received) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  try {
    for (;;) {
      const { value, done } = await reader.read();
      if (done) return;
      received();
      const parts = (rest + value).split('\n');
      rest = parts.pop();
      yield* parts;
    }
  } catch {
    throw new RequestError(0, 'no-answer', 'The connection to the node was lost.');
  }
}
