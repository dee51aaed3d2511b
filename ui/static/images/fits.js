// @ts-check
// On which machines an image will come back.

import { api } from '../client/api.js';
import { textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { withCommand } from '../lib/prepare_command.js';
import { wideTable } from '../lib/sheet.js';

/** @import * as API from '../types.js' */

const mostNames = 12;
/** @type {Record<string, string>} */
const verdicts = { will_come_back: 'will boot', will_not_come_back: 'will not boot', could_not_tell: 'boot not verified' };

export class Fits {
  #filter = textInput({ data: { transient: '' }, placeholder: 'All machines, or a filter such as rack=r7', aria: { label: 'Machines to check' } });
  #result = h('div', { aria: { live: 'polite' } });
  #compared = '';
  #requests = 0;

  /** @param {string} name of the image */
  constructor(name) {
    this.name = name;
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      this.#load();
    };
    this.el = card({ title: 'Boot check', says: ['Checks whether this image will boot on each machine, based on its last reported hardware. ', manual('images#check-that-an-image-will-boot')] },
      h('div.image-fits', null, h('form', { onsubmit }, this.#filter, h('button', { type: 'submit' }, 'Check')), this.#result));
  }

  /** Compares again once the image has been replaced or looked at anew. @param {API.Image} image */
  follow(image) {
    const version = `${image.digest} ${image.facts?.version}`;
    if (version === this.#compared) return;
    this.#compared = version;
    this.#load();
  }

  async #load() {
    this.#requests += 1;
    const request = this.#requests;
    const shown = await api.imageFits(this.name, this.#filter.value).then(table, (e) => h('p.warn', null, e.message));
    if (request === this.#requests) this.#result.replaceChildren(shown);
  }
}

/** Machines with the same answer share a row. @param {{machines: API.ImageFit[], why_none?: string}} fits */
function table({ machines, why_none }) {
  if (machines.length === 0) return h('p.soft', null, why_none || 'No machines to check.');
  /** @type {Map<string, API.ImageFit[]>} */
  const groups = new Map();
  for (const m of machines) {
    const key = `${m.verdict} ${m.why}`, group = groups.get(key) ?? [];
    group.push(m);
    groups.set(key, group);
  }
  return wideTable(['Result', 'Machines', 'Reason'], [...groups.values()].map((group) => {
    const { verdict, why } = group[0];
    return [h(verdict === 'will_not_come_back' ? 'b.warn' : 'span', null, verdicts[verdict] ?? verdict.replaceAll('_', ' ')), names(group), why && withCommand(why)];
  }));
}

/** @param {API.ImageFit[]} group */
function names(group) {
  const links = group.slice(0, mostNames).map((m, i) => [i > 0 && ', ', h('a', { href: `#/m/${encodeURIComponent(m.machine_id)}` }, m.name)]);
  return [links, group.length > mostNames && ` and ${group.length - mostNames} more`];
}
