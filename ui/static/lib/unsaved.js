// @ts-check
// Asks before text that was typed into a dialog is lost.

import { dismiss, show } from './dialogs.js';
import { h } from './html.js';

/** @returns {Promise<boolean>} whether the user agrees */
export function askToDiscard() {
  return new Promise((resolve) => {
    const dialog = show({
      title: 'Discard your changes?', narrow: true, cancel: 'Keep editing',
      body: h('p', null, 'What you typed has not been saved.'),
      buttons: [h('button.danger', { type: 'button', data: { do: 'discard' }, onclick: () => dialog.close('discard') }, 'Discard changes')],
      closed: () => resolve(dialog.returnValue === 'discard'),
    });
  });
}

/** @param {HTMLDialogElement} dialog @param {() => boolean} hasUnsavedText */
export function guardUnsavedText(dialog, hasUnsavedText) {
  const closed = new AbortController();
  dialog.addEventListener('close', () => closed.abort());
  dialog.addEventListener('cancel', async (e) => {
    if (!hasUnsavedText()) return;
    e.preventDefault();
    if (await askToDiscard()) dialog.close();
  });
  // Browsers do not let a cancel listener object to a repeated Escape, so the key itself is handled.
  addEventListener('keydown', (e) => {
    if (e.key !== 'Escape' || !dialog.open || !hasUnsavedText()) return;
    e.preventDefault();
    dismiss([...document.querySelectorAll('dialog')].findLast((other) => other.open) ?? dialog);
  }, { signal: closed.signal });
  addEventListener('beforeunload', (e) => {
    if (dialog.isConnected && hasUnsavedText()) e.preventDefault();
  }, { signal: closed.signal });
}
