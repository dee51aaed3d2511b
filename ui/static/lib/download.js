// Downloads a file from the API. It is saved only once it has arrived in full.

import { Refused } from '../client/api.js';
import { h } from './html.js';

/** @param {string} name @param {BlobPart} contents */
export function saveFile(name, contents) {
  const href = URL.createObjectURL(new Blob([contents], { type: 'application/octet-stream' }));
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

/** @returns {never} */
function interrupted() {
  throw new Refused(0, { detail: 'The download did not complete, so no file was saved. Check the connection and try again.' });
}

/** @param {string} path below /api/v1 @param {RequestInit} [request] @returns {Promise<{name: string, size: number}>} */
export async function download(path, request) {
  const response = await fetch(`/api/v1${path}`, request).catch(interrupted);
  if (response.status === 401) dispatchEvent(new Event('signed-out'));
  if (!response.ok) throw new Refused(response.status, await response.json().catch(() => null));
  const file = await response.blob().catch(interrupted);
  // A response without a file name is not the node's, but for example the sign-in page of a proxy.
  const name = /filename="([^"]+)"/.exec(response.headers.get('Content-Disposition') ?? '')?.[1] ?? interrupted();
  const length = response.headers.has('Content-Encoding') ? 0 : Number(response.headers.get('Content-Length'));
  if (file.size < length) interrupted();
  saveFile(name, file);
  return { name, size: file.size };
}
