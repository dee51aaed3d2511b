// The user red takes a machine and boots its rescue system. An admin's dialogs then name the machines of that user and
// of the token red. appliance/e2e/journey/pool_holders_test.go runs it:
//
//   node held_machines.mjs ADMINS_LINK HOLDERS_LINK FREE_MACHINE
import assert from 'node:assert/strict';
import { launch } from './browser.mjs';

const [adminsLink, holdersLink, machine] = process.argv.slice(2);
const browser = await launch();

/** @param {string} link */
async function signIn(link) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(60_000);
  await page.goto(link);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return page;
}

try {
  const holder = await signIn(holdersLink);
  await holder.evaluate(() => fetch('/api/v1/pools/lab/allocate', {
    method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{"count": 1, "purpose": "tests"}',
  }));
  await holder.click('.places [data-place=pools]');
  await holder.getByRole('link', { name: machine }).first().click();
  await holder.getByRole('button', { name: 'Power', exact: true }).click();
  await holder.getByText('Boot once…').locator('visible=true').click();
  await holder.waitForSelector('#f-profile');
  assert.deepEqual(await holder.$$eval('#f-profile option', (all) => all.map((o) => o.value)), ['rescue']);
  await holder.click('dialog [data-confirm=boot]');
  await holder.waitForSelector('#f-profile', { state: 'hidden' });

  const admin = await signIn(adminsLink);
  await admin.evaluate(() => { location.hash = '#/settings/users'; });
  await admin.getByRole('button', { name: 'More actions for red' }).click();
  await admin.getByText('Remove…').locator('visible=true').click();
  await admin.getByText(`User red still holds 1 machine (${machine})`).waitFor();
  await admin.keyboard.press('Escape');
  await admin.getByRole('button', { name: 'Revoke… red' }).click();
  await admin.getByText('Group red still holds 1 machine (web-1)').waitFor();
  await admin.keyboard.press('Escape');
  await admin.getByRole('button', { name: 'Create an API token' }).click();
  await admin.fill('dialog [data-field=name] input', 'red');
  await admin.getByText('inherits 1 machine (web-1)').waitFor();
} finally {
  await browser.close();
}
