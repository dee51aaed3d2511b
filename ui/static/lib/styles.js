// @ts-check
// Stylesheets that are loaded with the module that needs them, so that the first page stays small.

/** @type {Map<string, Promise<void>>} */
const loaded = new Map();

/**
 * Adds a stylesheet once. The promise also resolves if it cannot be loaded: the page still works
 * without it, and the next call tries again.
 * @param {string} href
 * @returns {Promise<void>}
 */
export function styles(href) {
  const sheet = loaded.get(href) ?? new Promise((resolve) => {
    const link = document.createElement('link');
    link.rel = 'stylesheet';
    link.href = href;
    link.onload = () => resolve(undefined);
    link.onerror = () => {
      loaded.delete(href);
      link.remove();
      resolve(undefined);
    };
    document.head.append(link);
  });
  loaded.set(href, sheet);
  return sheet;
}
