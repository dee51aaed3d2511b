// The top that the audit shares with the certificates of erases.

import { pageHead, tabs } from '../lib/page.js';
import { styles } from '../lib/styles.js';

await styles('audit/audit.css');

/** @param {'entries'|'certificates'} tab @param {any} says @param {any} actions */
export function auditHead(tab, says, actions) {
  const bar = tabs('Audit log', [{ id: 'entries', label: 'Entries', href: '#/a' }, { id: 'certificates', label: 'Erase certificates', href: '#/certificates' }]);
  bar.mark(tab);
  return [pageHead({ title: 'Audit log', says, actions }), bar.el];
}
