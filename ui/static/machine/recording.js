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
    title: `Record the hardware of ${name}`, narrow: true, cancel: 'Close', buttons: [go], closed: () => closed.abort(),
    body: [h('p', null, 'The agent notes what the firmware, the disks, the BMC, the switches and the kernel say. Nothing is written on the machine, and nothing is uploaded.'),
      h('p', null, 'The file holds no sector of a disk and no password. Serial numbers, MACs, addresses and names are replaced. ', manual('troubleshooting#record-a-machines-hardware')), outcome],
  });

  async function record() {
    go.disabled = true;
    outcome.replaceChildren(h('p.note.info', null, 'Recording, for two minutes at most…'));
    try {
      const file = await download(`/machines/${encodeURIComponent(id)}/recording`, { signal: closed.signal });
      outcome.replaceChildren(h('p.note.info', null, `${file} is among your downloads. It is text: read it before you pass it on. `, manual('troubleshooting#record-a-machines-hardware', 'How to send it')));
    } catch (e) {
      outcome.replaceChildren(errorNote(e));
    }
    go.disabled = false;
  }
}
