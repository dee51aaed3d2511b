// @ts-check
// The problems, warnings and routine notes of a review: one line for each topic, with details on demand.

import { sentence } from '../erase/words.js';
import { h, keep } from '../lib/html.js';
import { withCommand } from '../lib/prepare_command.js';
import { localTimes, plural } from '../lib/text.js';
import { inFormWords } from './form_words.js';

/** @typedef {import('./topics.js').Topic} Topic */

/** @param {Topic} topic */
const isProblem = ({ level }) => level === 'blocker' || level === 'danger';

const mostNamed = 3;

export class Notices {
  problems = h('div.notices', { id: 'problems', aria: { live: 'polite' } });
  warnings = h('div.notices', { id: 'warnings', aria: { live: 'polite' } });
  routine = h('div.notices', { id: 'routine' });
  /** What the reader has opened or closed survives an update. @type {Map<string, boolean>} */
  #opened = new Map();

  /** @param {import('../batch/settings.js').BatchSettings} [settings] the review's form, if it has one */
  constructor(settings) { this.settings = settings; }

  /** @param {Topic[]} topics @param {boolean} several whether the review has several machines @param {number} now */
  paint(topics, several, now) {
    /** @param {HTMLElement} el @param {Topic[]} some */
    const fill = (el, some) => keep(el, [some, several], () => some.map((topic) => this.#draw(topic, several, now)));
    fill(this.problems, topics.filter(isProblem));
    fill(this.warnings, topics.filter((topic) => !isProblem(topic) && topic.level !== 'routine'));
    fill(this.routine, topics.filter((topic) => topic.level === 'routine'));
  }

  /** @param {Topic} topic @param {boolean} several @param {number} now */
  #draw(topic, several, now) {
    const { level, title, names, details } = topic;
    const key = `${level} ${title || details[0].text}`;
    const worded = (/** @type {string} */ text) => {
      const local = localTimes(inFormWords(text), now);
      return names.includes(text.split(/[\s:,’']/)[0]) ? local : sentence(local); // a name keeps its case
    };
    const isNamed = names.length <= mostNamed;
    const needsNames = several && (!isNamed || (details.length > 1 && names.length > 1) || !title);
    const head = [
      h('i.notice-sign', { role: 'img', aria: { label: level } }),
      title ? h('b', null, title) : h('span', null, worded(details[0].text)),
      several && [' ', h('span.notice-count', null, isNamed ? names.join(', ') : plural(names.length, 'machine', 'machines'))]];
    if (!title && !several) return h('div.notice', { data: { level } }, h('p.notice-head', null, head));
    const open = this.#opened.get(key) ?? (isProblem(topic) && details.length <= 2);
    /** @type {HTMLDetailsElement} */
    const el = h('details.notice', { open, data: { level } },
      h('summary.notice-head', { onclick: () => this.#opened.set(key, !el.open) }, head),
      h('ul', null, details.map((detail) => h('li', null,
        needsNames && h('div.notice-names', null, detail.names.join(', ')), title && withCommand(worded(detail.text))))));
    const { settings } = this, { preset } = topic;
    // A preset applies to all machines of a review, so it is offered only if it is the preset of each.
    if (!preset || preset !== settings?.known.own_preset) return el;
    return h('div.notice.with-button', { data: { level } }, el,
      h('button.small', { type: 'button', data: { do: 'use-preset' }, onclick: () => settings.usePreset(preset) }, `Use preset ${preset}`));
  }
}
