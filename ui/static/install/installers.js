// @ts-check
// An install writes an image or runs an installer, which is a boot profile that erases. Forms offer both in one list.

import { api } from '../client/api.js';

/** @import * as API from '../types.js' */
/** @typedef {{image?: string, profile?: string}} OS the settings that name what is installed; at most one is set */

/** Image names cannot contain spaces, so no image has a value like this in the list. */
const prefix = 'profile ';

/** @returns {Promise<string[]>} the names of the installers */
export async function loadInstallers() {
  /** @type {API.ProfileList} */
  const { profiles } = await api.profiles();
  return profiles.filter((p) => p.erases).map((p) => p.name);
}

/** The values and texts of the list. @param {string[]} images @param {string[]} installers */
export function osChoices(images, installers) {
  return [...images.map((name) => [name, name]), ...installers.map((name) => [prefix + name, `${prefix}${name} (installer)`])];
}

/** @param {OS} os @returns {string} its value in the list */
export const choiceOf = ({ image = '', profile }) => (profile ? prefix + profile : image);

/** @param {string} choice a value of the list @returns {OS} */
export const osOf = (choice) => (choice.startsWith(prefix) ? { profile: choice.slice(prefix.length) } : { image: choice || undefined });

/**
 * The first OS that any of these settings or tasks name. The image of an installer's task is only display text.
 * Both keys are always present, so that spreading the result replaces an image with a profile and vice versa.
 * @param {...(OS|undefined)} candidates @returns {OS}
 */
export function firstOS(...candidates) {
  const { image, profile } = candidates.find((os) => os?.image || os?.profile) ?? {};
  return { image: profile ? undefined : image, profile };
}
