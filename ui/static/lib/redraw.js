// Draws a section anew when its data changes, without taking the focus from the user.

import { keep } from './html.js';

/** What tells a control from the others of its section. @param {Element} el */
const identity = (el) => `${el.tagName} ${el.getAttribute('aria-label') ?? el.getAttribute('href') ?? el.textContent}`;

/** Like keep, and the control that had the focus gets it back. @param {HTMLElement} el @param {unknown} data @param {() => any} make */
export function redraw(el, data, make) {
  const focused = el.contains(document.activeElement) ? document.activeElement : null;
  keep(el, data, make);
  if (!focused || focused.isConnected) return;
  const controls = /** @type {NodeListOf<HTMLElement>} */ (el.querySelectorAll('a, button, summary, [tabindex]'));
  [...controls].find((control) => identity(control) === identity(focused))?.focus({ preventScroll: true });
}
