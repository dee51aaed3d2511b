// A recording of a machine's hardware, as a file for a bug report.

import { download } from '../client/download.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';

/** @param {{id: string, name: string}} machine */
export function open({ id, name }) {
  const closed = new AbortController();
  const outcome = h('div', { role: 'status' });
  const go = h('button.primary', { type: 'button', data: { do: 'record' }, onclick: record }, 'Record and download');
  show({
    title: `Hardware report for ${name}`, narrow: true, cancel: 'Close', buttons: [go], closed: () => closed.abort(),
    body: [h('p', null, 'The agent collects information from the firmware, disks, BMC, switches and kernel. Nothing is written to the machine, and nothing is uploaded.'),
      h('p', null, 'The report contains no disk contents or passwords. Serial numbers, MAC addresses, IP addresses and names are anonymized. ', manual('troubleshooting#record-a-machines-hardware')), outcome],
  });

  async function record() {
    go.disabled = true;
    outcome.replaceChildren(h('p.note.info', null, 'Recording. This can take up to two minutes…'));
    try {
      const file = await download(`/machines/${encodeURIComponent(id)}/recording`, { signal: closed.signal });
      outcome.replaceChildren(h('p.note.info', null, `Downloaded ${file}. Review this text file before you share it. `, manual('troubleshooting#record-a-machines-hardware', 'How to submit a report')));
    } catch (e) {
      outcome.replaceChildren(errorNote(e));
    }
    go.disabled = false;
  }
}
