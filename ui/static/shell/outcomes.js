// Tells the user about a change whose response was lost, or that failed after they had moved on.

import { h } from '../lib/html.js';

const unknown = 'The node did not respond, so the result is unknown. Checking with the node…';

/** @param {import('./header.js').Header} header */
export function reportOutcomes(header) {
  addEventListener('change-sent', async (event) => {
    const { lost, response } = /** @type {CustomEvent<import('../client/api.js').SentChange>} */ (event).detail;
    /** @type {HTMLDialogElement|null} */
    const dialog = document.querySelector('dialog[open]');
    const place = location.hash, title = dialog?.querySelector('h2')?.textContent?.replace(/\?$/, '');
    const about = title ? `${title}: ` : '';
    const note = h('p.note.result-unknown', { role: 'alert' }, unknown);
    /** @type {(() => void)|undefined} */
    let withdraw;
    lost.then(() => {
      withdraw = header.report(about + unknown);
      dialog?.querySelector('.inside')?.append(note);
      note.scrollIntoView({ block: 'nearest' });
    });
    try {
      await response;
      if (withdraw) header.warn(`${about}The response was lost, but the node has confirmed that it accepted the request.`);
    } catch (e) {
      const hasMovedOn = dialog ? !dialog.open : location.hash !== place;
      if (hasMovedOn) header.report(`${about || 'A background request failed: '}${e instanceof Error ? e.message : e}`);
    }
    withdraw?.();
    note.remove();
  });
}
