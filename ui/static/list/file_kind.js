// Tells a disk image from a host list. The node judges the content; this only chooses who is asked. No DOM.

const listEndings = /\.(csv|tsv|txt|ya?ml|json|xlsx?|ods|conf|leases)$/i;
const imageEndings = /\.(raw|img|qcow2?|vmdk|vhdx?|vdi|ova|gz|xz|bz2|zstd?|lz4|zip|tar|tgz|txz|tbz2?|tzst)$/i;
/** hostlist.MaxBytes */
const largestList = 8 << 20;
/** Where an ISO names its format (ECMA-119 §6.2.1). */
const isoMark = 32769;

/** @param {File} file @returns {Promise<'list'|'image'|'iso'>} */
export async function kindOf(file) {
  if (listEndings.test(file.name)) return 'list';
  const head = new Uint8Array(await file.slice(0, isoMark + 5).arrayBuffer());
  const has = (/** @type {number} */ at, /** @type {string} */ magic) => String.fromCharCode(...head.subarray(at, at + magic.length)) === magic;
  if (/\.iso$/i.test(file.name) || has(isoMark, 'CD001') || has(isoMark, 'BEA01')) return 'iso';
  if (imageEndings.test(file.name) || file.size > largestList) return 'image';
  // Workbooks and UTF-16 are the lists that have zero bytes.
  if (has(0, 'PK\x03\x04') || has(0, '\xff\xfe') || has(0, '\xfe\xff')) return 'list';
  return head.includes(0) ? 'image' : 'list';
}
