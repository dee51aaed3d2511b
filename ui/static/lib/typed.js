// @ts-check
// Knows whether a dialog or page holds text that the user has typed and not saved. It watches every text field, so that
// no form has to. A field inside [data-transient] does not count, and [data-unsaved] marks other edits that do.

/** @typedef {HTMLInputElement|HTMLTextAreaElement} TextField */

const textFields = 'textarea, input:is([type=text], [type=password], [type=url], [type=number], [type=file], :not([type]))';

/** What each field held before the user came to it. @type {WeakMap<TextField, string>} */
const saved = new WeakMap();
/** The fields that were typed in, by their dialog or page. A dialog may have redrawn them since. @type {WeakMap<Element, Set<TextField>>} */
const typedIn = new WeakMap();

/** @param {EventTarget|null} target @returns {target is TextField} */
const isWatched = (target) => target instanceof Element && target.matches(textFields) && !target.closest('[data-transient]');

/** @param {Element} el */
const ownerOf = (el) => el.closest('dialog, #page');

addEventListener('focusin', ({ target }) => {
  if (isWatched(target) && !saved.has(target)) saved.set(target, target.value);
});
addEventListener('input', ({ target }) => {
  if (!isWatched(target)) return;
  const owner = ownerOf(target);
  if (owner) typedIn.set(owner, (typedIn.get(owner) ?? new Set()).add(target));
}, { capture: true });
addEventListener('beforeunload', (e) => {
  if ([...document.querySelectorAll('dialog[open], #page')].some(hasUnsaved)) e.preventDefault();
});

/** @param {Element|null} owner a dialog or the page, which the sign-in form replaces */
export function hasUnsaved(owner) {
  if (!owner || owner.matches('[data-transient]')) return false;
  const fields = [...typedIn.get(owner) ?? []].filter((field) => field.isConnected || owner.matches('dialog'));
  return Boolean(owner.querySelector('[data-unsaved]')) || fields.some((field) => field.value !== (saved.get(field) ?? ''));
}

/** For a part of a form that stays open after it was saved or filled again. @param {Element} part */
export function markSaved(part) {
  const fields = typedIn.get(ownerOf(part) ?? part) ?? new Set();
  for (const field of fields) {
    if (field.isConnected && !part.contains(field)) continue;
    fields.delete(field);
    saved.set(field, field.value);
  }
}

/** Forgets a page's edits, since its tabs may outlive a change of address. @param {Element} page */
export function discardEdits(page) {
  markSaved(page);
  for (const el of page.querySelectorAll('[data-unsaved]')) {
    el.removeAttribute('data-unsaved');
    el.dispatchEvent(new Event('discard'));
  }
}
