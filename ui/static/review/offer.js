// @ts-check
// The routes for one task or boot profile describe a plan differently from those for batches. This converts it.

import { blank, bytes, diskID } from '../lib/text.js';
import { contentsOf, erasedDisks, mayHoldData } from './contents.js';
import { purposeOf } from './layout.js';
import { noticesFrom } from './topics.js';

/** @import * as API from '../types.js' */
/** @typedef {(API.Task|API.Preview|API.BootPreview) & {profile?: object, review?: string}} Offer */

/** @param {Offer} offer @param {API.Machine} machine @returns {import('./subjects.js').Review} */
export function reviewOf(offer, machine) {
  const { plan, settings, copies, storage_layout: layout } = offer, image = plan?.image;
  const wait = copies?.wait || (copies?.problem && `The install will wait, because ${copies.problem}`);
  return {
    machines: [rowOf(offer, machine)], image: image?.name ?? '', erase: image?.name ? undefined : plan?.erasure?.method,
    second: offer.second ?? { after: -1, recent: 0 }, settings: settings && [settings], image_waits: wait ? [wait] : [],
    storage_layouts: layout && [{ ...layout, machine_ids: [machine.id] }],
    facts: [
      ['Image', image?.name && `${image.name}, ${bytes(image.size_bytes)}, ${image.digest.slice(0, 12)}`],
      ['Pairing code', machine.pairing_code && `${machine.pairing_code} (should match the machine’s console)`]],
  };
}

/** @param {Offer} offer @param {API.Machine} machine @returns {import('./plans.js').Row} */
export function rowOf(offer, machine) {
  const { plan, plan_hash, problem, start, confirm, disk_contents, storage_layout: layout } = offer;
  // A user who may not see a task's settings gets no notices.
  const notices = offer.notices ?? noticesFrom('warning', '', [...machine.troubles ?? [], ...plan?.warnings ?? []]);
  const row = {
    machine_id: machine.id, name: machine.name, hostname: plan?.first_boot.hostname ?? '', image: plan?.image.name,
    plan_hash, problem, start, confirm, disk_contents, restart: !plan_hash && !problem, has_data: false,
    will_fail: 'will_fail' in offer ? offer.will_fail : undefined,
    settings_hash: offer.settings?.hash, network_config: offer.settings?.network_config,
    allocation: machine.pool?.state === 'held' ? machine.pool.allocation : undefined,
    notices: [...notices, ...noticesFrom('warning', 'Needs another review', [offer.review]),
      ...noticesFrom('warning', '', [start && `${machine.name} ${start.text}`])],
  };
  if (!plan) return row;

  const erased = erasedDisks(plan).map((d) => ({ ...d, contents_text: contentsOf(offer, d).text }));
  const becomes = offer.profile ? 'may be erased' : `new OS: ${plan.image.name}`;
  /** @param {API.PlanDisk} d @returns {API.DiskSummary} */
  const summary = (d) => ({
    id: diskID(d), model: d.model ?? '', size_bytes: d.size_bytes, contents_text: contentsOf(offer, d).text,
    role: blank(d.contents) && !mayHoldData(offer, d) ? 'blank' : 'data', kept_as: purposeOf(layout, d),
    external: machine.summary?.disks?.find(({ id }) => id === diskID(d))?.external,
  });
  const isAtRisk = (/** @type {API.PlanDisk} */ d) => offer.others_at_risk && !contentsOf(offer, d).read_only;
  const others = plan.untouched ?? [];
  const fastBoot = plan.findings?.find((f) => f.kind === 'fast_boot' || f.kind === 'no_fast_boot')?.text;
  return {
    ...row, has_data: Boolean(confirm), erase: plan.erase, disks: erased.length, erasure: plan.erasure,
    used: erased.filter((d) => !d.emptied).map((d) => ({ ...d, becomes: purposeOf(layout, d) ?? becomes })),
    emptied: erased.filter((d) => d.emptied), relabel: plan.relabel?.map(summary),
    at_risk: others.filter(isAtRisk).map(summary), untouched: others.filter((d) => !isAtRisk(d)).map(summary),
    fast_boot: Boolean(plan.fast_boot), fast_boot_text: fastBoot, notes: plan.notes?.filter((note) => note !== fastBoot),
  };
}
