// What pages are made of: a head with the one main action, tabs, cards, and the words for an empty place.

import { h } from './html.js';

/**
 * @typedef {object} Head
 * @property {any} title
 * @property {any} [says] one sentence on what this is for
 * @property {any} [actions] at most one button.primary, and a menu for the rest
 */

/** The top of a page. @param {Head & {crumb?: HTMLElement}} head @returns {HTMLElement} */
export function pageHead({ title, says, actions, crumb }) {
  return h('header.page-head', null,
    h('div', null, crumb, h('h1', null, title), says && h('p', null, says)),
    actions && h('div.actions', null, actions));
}

/** @param {Head} head @param {...any} body @returns {HTMLElement} */
export function card({ title, says, actions }, ...body) {
  return h('section.card', null,
    h('div.card-head', null, h('div', null, h('h2', null, title), says && h('p', null, says)), actions && h('div.actions', null, actions)),
    body);
}

/** Says what would be here, and how it gets here. @param {string} title @param {any} says @param {...any} actions @returns {HTMLElement} */
export function empty(title, says, ...actions) {
  return h('div.empty', null, h('h2', null, title), h('p', null, says), actions.length > 0 && h('div.actions', null, actions));
}

/**
 * Tabs are links, so that each has an address.
 * @param {string} label
 * @param {{id: string, label: any, href: string}[]} entries
 * @returns {{el: HTMLElement, mark: (current: string) => void}}
 */
export function tabs(label, entries) {
  const links = entries.map((tab) => h('a', { href: tab.href, data: { tab: tab.id } }, tab.label));
  const el = h('nav.tabs', { aria: { label } }, links);
  /** @param {string} current */
  const mark = (current) => {
    for (const link of links) {
      if (link.dataset.tab !== current) link.removeAttribute('aria-current');
      else if (!link.hasAttribute('aria-current')) select(link);
    }
  };
  /** @param {HTMLElement} link */
  const select = (link) => {
    link.setAttribute('aria-current', 'page');
    el.scrollLeft = link.offsetLeft - (el.clientWidth - link.offsetWidth) / 2; // on a phone they scroll sideways
  };
  return { el, mark };
}
