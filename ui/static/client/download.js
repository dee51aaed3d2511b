// Files that the node makes on request.

import { h } from '../lib/html.js';
import { Refused } from './api.js';

/**
 * Saves the answer to a POST under the name that the node gives it. It fetches first, so that a refusal is thrown and not saved.
 * @param {string} path @param {{body?: object, signal?: AbortSignal}} request @returns {Promise<string>} the file's name
 */
export async function download(path, { body, signal }) {
  const unreachable = () => { throw new Refused(0, { detail: 'Cannot reach the node. Try again when the connection status shows “live”.' }); };
  const res = await fetch(`/api/v1${path}`, { method: 'POST', signal, headers: { 'Content-Type': 'application/json' }, body: body && JSON.stringify(body) }).catch(unreachable);
  if (!res.ok) throw new Refused(res.status, await res.json().catch(() => null));
  const name = /filename="([^"]+)"/.exec(res.headers.get('Content-Disposition') ?? '')?.[1] ?? 'download';
  const href = URL.createObjectURL(await res.blob().catch(unreachable));
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
  return name;
}
