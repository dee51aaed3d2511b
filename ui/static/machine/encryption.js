// @ts-check
// What the encryption of a machine's OS disk protects, and its recovery keys.

import { call } from '../client/api.js';
import { command, quote } from '../lib/command.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { facts } from '../lib/sheet.js';
import { diskID, stamp } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** Keys are requested only by a click, since each read is audited. @param {API.Machine} m @param {boolean} isAdmin */
export function encryptionCard(m, isAdmin) {
  if (!m.encrypted && !m.recovery_keys) return null;
  const keys = h('div', { aria: { live: 'polite' } });
  const onclick = async () => {
    const hides = keys.querySelector('dl');
    keys.replaceChildren();
    button.textContent = 'Show recovery key';
    if (hides) return;
    try {
      /** @type {API.RecoveryKeyList} */
      const list = await call('POST', `/machines/${encodeURIComponent(m.id)}/recovery-keys`);
      keys.replaceChildren(facts(list.keys.map((key) => keyFact(key, m))));
      button.textContent = 'Hide recovery key';
    } catch (e) {
      keys.replaceChildren(h('p.note.bad', null, e instanceof Error ? e.message : String(e)));
    }
  };
  const button = h('button.small', { type: 'button', onclick }, 'Show recovery key');
  const access = m.recovery_keys ? 'Only admins can read the recovery key, and each read is audited. ' : 'This cluster has no recovery key for the machine. ';
  return card({ title: 'Encryption', actions: isAdmin && Boolean(m.recovery_keys) && button },
    h('p', null, m.encryption_text ? `${m.encryption_text}.` : 'No encrypted OS is installed, but a disk may still hold an encrypted install.'),
    h('p.soft', null, access, manual('encryption', 'About encryption')), keys);
}

/** @param {API.RecoveryKey} key @param {API.Machine} m @returns {[string, HTMLElement]} */
function keyFact(key, m) {
  const sealed = ['Sealed with another cluster secret. To open it: ', command(`lpmos machine recovery-key ${quote(m.name)} --secret FILE`)];
  const about = `For ${key.disks.map(diskID).join(', ')}. Created ${stamp(key.created_at, Date.now())}${key.completed ? '' : ' by an unfinished install'}.`;
  return [key.current ? 'Current key' : 'Other key', h('div', null, key.key ? command(key.key) : sealed, h('p.soft', null, about))];
}
