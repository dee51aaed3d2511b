// A panel under a button. Unlike a menu it stays open while its boxes are ticked.

import { $ } from './columns.js';
import { h } from '../lib/html.js';
import { place } from '../lib/menu.js';
import { styles } from '../lib/styles.js';

await styles('list/parts.css');

/** @param {HTMLButtonElement} button @param {() => HTMLElement} content is asked each time that it opens */
export function opensPanel(button, content) {
  const panel = h('div.menu.list-panel', { popover: 'auto', role: 'dialog', tabIndex: -1, aria: { label: button.textContent } });
  $('main').append(panel);
  button.popoverTargetElement = panel;
  panel.addEventListener('beforetoggle', (/** @type {ToggleEvent} */ e) => {
    if (e.newState !== 'open') return;
    panel.replaceChildren(content());
    // It has a size once it is open, which is before the next frame is drawn.
    requestAnimationFrame(() => place(panel, button.getBoundingClientRect()));
  });
  panel.addEventListener('keydown', (/** @type {KeyboardEvent} */ e) => e.stopPropagation()); // the page's shortcuts rest
  panel.addEventListener('focusout', (/** @type {FocusEvent} */ e) => {
    const to = /** @type {HTMLElement|null} */ (e.relatedTarget);
    if (to && to !== button && !to.contains(panel) && !panel.contains(to)) panel.hidePopover();
  });
  addEventListener('hashchange', () => panel.hidePopover());
}

/** A box with its words. @param {Record<string, unknown>} props of the box @param {...any} words */
export const choice = (props, ...words) => h('label.choice', null, h('input', { type: 'checkbox', ...props }), words);
