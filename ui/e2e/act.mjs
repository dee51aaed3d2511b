// Works the page of a machine or a batch, whose actions are a button or an item of a menu, and the review.

/** Chooses an action wherever it is, and waits for it to be offered. */
export async function act(page, action) {
  const chosen = page.locator(`#page .page-head [data-act=${action}], .menu [data-act=${action}]`);
  // It may be in any of the menus, or not be offered yet.
  await page.waitForFunction((name) => {
    if (document.querySelector('dialog[open]')) return false;
    const offered = () => document.querySelector(`#page .page-head [data-act=${name}], .menu:popover-open [data-act=${name}]`);
    for (const button of document.querySelectorAll('#page .page-head .opens-menu:not([hidden])')) {
      if (offered()) break;
      button.click();
    }
    return Boolean(offered());
  }, action, { polling: 100 });
  await chosen.locator('visible=true').click();
}

/** Closes a dialog in which something was typed. */
export async function discardDialog(page) {
  await page.keyboard.press('Escape');
  await page.click('[data-do=discard]');
  await page.waitForSelector('dialog', { state: 'detached' });
}

/** Opens a tab of a machine's page. */
export async function openTab(page, tab) {
  await page.click(`#page .tabs [data-tab=${tab}]`);
  await page.waitForSelector(`[data-panel=${tab}]`);
}

/** Types what an up-to-date review asks for, and approves it. */
export async function approveReview(page) {
  await page.waitForSelector('dialog .review-rows[aria-busy=false]');
  const asked = await page.textContent('.review-count b');
  await page.fill('.review-count input', asked.split(', ').map((each) => each.slice(-4)).join(','));
  await page.click('dialog [data-confirm]');
  await page.waitForSelector('dialog.review', { state: 'detached' });
}
