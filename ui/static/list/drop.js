// Takes a file that is chosen for the import, or dropped on any page.

import { $ } from './columns.js';

/** @param {import('../main.js').App} app */
export function acceptFiles(app) {
  /** @param {File[]} files */
  const open = async (...files) => (await app.load('list/dropped'))?.open(app, files);
  $('import').onclick = () => $('file').click();
  $('file').onchange = () => {
    open(...$('file').files);
    $('file').value = ''; // or choosing the same file again would do nothing
  };
  /** @param {DragEvent} e */
  const drag = (e) => {
    const unclaimed = e.dataTransfer?.types.includes('Files') && !e.defaultPrevented && !(e.target instanceof HTMLInputElement && e.target.type === 'file');
    if (unclaimed) e.preventDefault(); // or the browser would leave the page for the file
    const wanted = Boolean(unclaimed) && !document.querySelector('dialog[open], #signin');
    document.body.classList.toggle('dropping', wanted && e.type === 'dragover');
    if (wanted && e.type === 'drop') open(...e.dataTransfer?.files ?? []);
  };
  addEventListener('dragover', drag);
  addEventListener('drop', drag);
  addEventListener('dragleave', (e) => { if (!e.relatedTarget) drag(e); });
}
