// @ts-check
// Derives an image's name from its file name, as the command line does.

const plain = ['.gz', '.xz', '.zst', '.raw', '.img'];
const other = ['.qcow2', '.qcow', '.vmdk', '.vhd', '.vhdx', '.vdi', '.bz2', '.zstd', '.tar', '.tgz', '.txz', '.tbz', '.tbz2', '.tzst', '.zip', '.lz4', '.ova'];

/** @param {string} name */
const ending = (name) => name.slice(name.lastIndexOf('.') + 1 ? name.lastIndexOf('.') : name.length);

/** @param {string} name @param {string[]} endings */
function trim(name, endings) {
  while (endings.includes(ending(name))) name = name.slice(0, name.length - ending(name).length);
  return name;
}

/**
 * The last element of a path or URL.
 * @param {string} from
 */
function fileOf(from) {
  if (/^[a-z]+:\/\//i.test(from) && URL.canParse(from)) {
    const path = new URL(from).pathname;
    try { from = decodeURIComponent(path); } catch { from = path; }
  }
  return from.split('/').filter(Boolean).pop() ?? '';
}

/**
 * A good name for the image in a file; empty if none can be made of it.
 * @param {string} from a file's name, a path or an address
 */
export function imageName(from) {
  const file = fileOf(from);
  const name = trim(file, plain);
  if (/^[a-z0-9][a-z0-9._-]{0,63}$/.test(name) && !other.includes(ending(name))) return name;
  return trim(file.toLowerCase(), [...plain, ...other, '.bin']).replace(/[^a-z0-9._-]+/g, '-')
    .replace(/^[._-]+/, '').slice(0, 64).replace(/[._-]+$/, '');
}
