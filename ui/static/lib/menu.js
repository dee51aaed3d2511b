// A button that opens a list of actions. The browser's popover closes it on Escape and on a click elsewhere.

import { h } from './html.js';

/**
 * @typedef {object} Item
 * @property {string} label
 * @property {string} [hint] a few words on what it does
 * @property {() => unknown} [run]
 * @property {string} [href] makes it a link
 * @property {string} [why] it cannot be done now; shown in place of the hint
 * @property {boolean} [risky] it destroys something
 * @property {string} [act] its data-act
 */

/** A line between two groups of items. */
export const rule = { label: '' };

/** @typedef {(Item|false|null|undefined|'')[]} Items */

/**
 * The items are asked for when the menu opens and while it is open, so they are never stale.
 * @param {string} label
 * @param {() => Items} items
 * @param {{small?: boolean, name?: string}} [options] name is for screen readers, where several menus have one label
 * @returns {HTMLButtonElement}
 */
export function menu(label, items, { small = false, name = label } = {}) {
  const button = h(`button.opens-menu${small ? '.small' : ''}`, { type: 'button', aria: { label: name } }, label);
  opens(button, items);
  return button;
}

/** Lets a button that exists open a menu. @param {HTMLElement} button @param {() => Items} items */
export function opens(button, items) {
  button.setAttribute('aria-haspopup', 'menu');
  button.setAttribute('aria-expanded', 'false');
  let wasOpen = false;
  // By the time of the click, the browser has closed the menu.
  button.addEventListener('pointerdown', () => { wasOpen = button.ariaExpanded === 'true'; });
  button.addEventListener('click', () => {
    if (!wasOpen) openMenu(button, items);
    wasOpen = false;
  });
}

/** @param {HTMLElement} button @param {() => Items} items */
function openMenu(button, items) {
  /** @type {HTMLElement} */
  const list = h('div.menu', { popover: 'auto', role: 'menu', aria: { label: button.ariaLabel ?? button.textContent } });
  const close = () => {
    list.hidePopover();
    button.focus({ preventScroll: true });
  };
  let drawn = '';
  const draw = () => {
    const current = tidy(items()), looks = JSON.stringify(current);
    if (looks === drawn) return;
    drawn = looks;
    const focused = list.querySelector(':focus span')?.textContent;
    list.replaceChildren(...current.map((item) => (item === rule ? h('hr') : entry(item, close))));
    place(list, button.getBoundingClientRect());
    const entries = usable(list);
    (entries.find((e) => e.firstChild?.textContent === focused) ?? entries[0] ?? list).focus({ preventScroll: true });
  };
  const timer = setInterval(() => {
    if (!list.isConnected) clearInterval(timer); // with its dialog, which tells nobody
    else if (button.checkVisibility()) draw();
  }, 250);
  list.addEventListener('keydown', (e) => onKey(e, list, close));
  list.addEventListener('toggle', () => {
    if (list.matches(':popover-open')) return;
    button.ariaExpanded = 'false';
    clearInterval(timer);
    list.remove();
  });
  // Not beside the button, whose section may be drawn anew; and what is outside a modal dialog is inert.
  (button.closest('dialog, main') ?? document.body).append(list);
  list.showPopover();
  button.ariaExpanded = 'true';
  draw();
}

/** Leaves out what is absent, and rules that part nothing. @param {Items} items @returns {Item[]} */
function tidy(items) {
  /** @type {Item[]} */
  const kept = [];
  for (const item of items) {
    const idleRule = item === rule && (kept.at(-1) ?? rule) === rule;
    if (item && !idleRule) kept.push(item);
  }
  if (kept.at(-1) === rule) kept.pop();
  return kept;
}

/** @param {Item} item @param {() => void} close */
function entry(item, close) {
  const hint = item.why || item.hint;
  const words = [h('span', null, item.label), hint && h('small', null, hint)];
  const onclick = () => {
    close();
    item.run?.();
  };
  const props = { role: 'menuitem', tabIndex: -1, onclick, data: item.act ? { act: item.act } : null };
  if (item.href && !item.why) return h('a', { ...props, href: item.href }, words);
  return h(item.risky ? 'button.risky' : 'button', { ...props, type: 'button', disabled: Boolean(item.why) }, words);
}

/** @param {HTMLElement} list @returns {HTMLElement[]} */
const usable = (list) => [.../** @type {NodeListOf<HTMLElement>} */ (list.querySelectorAll('a, button:enabled'))];

/** @param {KeyboardEvent} e @param {HTMLElement} list @param {() => void} close */
function onKey(e, list, close) {
  e.stopPropagation(); // the page's shortcuts rest while a menu is open
  if (e.key === 'Escape') e.preventDefault(); // or a dialog around it would close too
  if (e.key === 'Escape' || e.key === 'Tab') close();
  const entries = usable(list), at = entries.indexOf(/** @type {HTMLElement} */ (e.target));
  const next = { ArrowDown: (at + 1) % entries.length, ArrowUp: at - 1, Home: 0, End: -1 }[e.key];
  if (next === undefined) return;
  e.preventDefault();
  entries.at(next)?.focus();
}

/** Puts the list under its button, or above it where there is more room, and keeps it in the window. @param {HTMLElement} list @param {DOMRect} button */
export function place(list, button) {
  const margin = 8, gap = 4, width = document.documentElement.clientWidth;
  const below = innerHeight - button.bottom - gap - margin, above = button.top - gap - margin;
  const downwards = list.offsetHeight <= below || below >= above;
  list.style.maxHeight = `${downwards ? below : above}px`;
  list.style.top = `${downwards ? button.bottom + gap : button.top - gap - list.offsetHeight}px`;
  const fitsRightwards = button.left + list.offsetWidth <= width - margin;
  list.style.left = `${Math.max(margin, fitsRightwards ? button.left : button.right - list.offsetWidth)}px`;
  list.tabIndex = list.scrollHeight > list.clientHeight ? 0 : -1;
}
