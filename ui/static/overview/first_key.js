// The checklist's step that puts an SSH key into the default preset.

import { api } from '../client/api.js';
import { retryEdit } from '../client/versions.js';
import { errorNote } from '../lib/dialogs.js';
import { textArea } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { keyField } from '../lib/key_field.js';
import { command } from '../lib/command.js';

/** @import * as API from '../types.js' */

export class FirstKey {
  /** @param {import('../main.js').App} app */
  constructor(app) {
    this.app = app;
    this.input = textArea(2);
    Object.assign(this.input, { required: true, placeholder: 'ssh-ed25519 AAAA… you@laptop' });
    this.wrong = h('div');
    this.save = h('button.primary', { type: 'submit' }, 'Save key');
    this.el = h('form.todo', { onsubmit: (/** @type {Event} */ e) => this.#submit(e) },
      h('p', null, 'Installed machines have no password, so you log in with an SSH key. Run this on your computer to print your public key (use ', h('code', null, 'ssh-keygen'), ' to create one):'),
      command('cat ~/.ssh/id_*.pub'),
      keyField('first_key', 'Public key', this.input, 'Saved in the default preset and used for every install.'),
      this.wrong, h('div.actions', null, this.save));
  }

  paint() { Object.assign(this.save, { disabled: Boolean(this.app.why()), title: this.app.why() }); }

  /** @param {Event} event */
  async #submit(event) {
    event.preventDefault();
    const keys = this.input.value.split('\n').map((line) => line.trim()).filter(Boolean);
    try {
      await retryEdit(async () => {
        /** @type {API.Preset[]} */
        const presets = (await api.presets()).presets;
        const preset = presets.find((p) => p.default) ?? presets.find((p) => p.name === 'default') ?? { name: 'default' };
        await api.putPreset({ ...preset, default: true, ssh_keys: [...new Set([...preset.ssh_keys ?? [], ...keys])] });
      });
      this.input.value = '';
      this.wrong.replaceChildren();
    } catch (e) {
      this.wrong.replaceChildren(errorNote(e));
    }
  }
}
