// Starts to fill the new, empty disk of a node that has no vote.

import { isRejection, newId, send } from './api.js';
import { openDialog } from './dialog.js';
import { el } from './dom.js';

export async function replaceDisk(name) {
  const isConfirmed = await openDialog({
    title: `Fill the new disk of ${name}?`,
    content: [
      el('p', {}, `Node ${name} must run with a new, empty data folder. The other nodes copy every key to it, and then `
        + 'it gets its vote.'),
      el('p', {}, `The disk that ${name} had before never gets a vote again. Until the copy is complete, ${name} `
        + 'counts as a node that is down.'),
    ],
    action: `Fill the disk of ${name}`,
    danger: true,
  });
  if (isConfirmed) await start(name, newId());
}

/** @param wasInDoubt whether an earlier attempt may have taken effect, which a rejected retry does not disprove. */
async function start(name, id, wasInDoubt = false) {
  try {
    await send('POST', `/_/cluster?replace=${name}`, { headers: { 'Idempotency-Key': id } });
  } catch (error) {
    const isInDoubt = wasInDoubt || !isRejection(error);
    const again = await openDialog({
      title: isInDoubt ? 'The outcome is unknown' : 'The disk is not being filled',
      content: el('p', {}, error.message),
      action: 'Try again',
      cancel: 'Close',
    });
    if (again) await start(name, id, isInDoubt);
  }
}
