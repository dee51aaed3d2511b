// Links into the manual, which the node serves. They open in one tab of their own, so that a dialog stays as it is.

import { h } from './html.js';

/** @param {string} target a page of docs/ without ".md", and perhaps an anchor: "network#relays" @returns {HTMLAnchorElement} */
export function manual(target, words = 'Read more') {
  return h('a', { href: `/manual/${target}`, target: 'manual' }, words);
}

/** A message of the node, in which each "docs/NAME.md#anchor" has become a link. @param {string} message @returns {(string|HTMLElement)[]} */
export function linked(message) {
  return message.split(/(\bdocs\/[a-z-]+\.md(?:#[\w-]+)?)/).map((part, i) => {
    if (i % 2 === 0) return part;
    return manual(part.slice('docs/'.length).replace('.md', ''), part);
  });
}
