// Starts an action for the machines that are selected in the list.

/** The menu is made when it opens, so it is opened until the page has heard that the action applies. */
export async function actOnSelection(page, action) {
  if (action === 'install') return page.click('#selection [data-do=install]');
  const item = page.locator(`.menu [data-act=${action}]:enabled`), deadline = Date.now() + 30_000;
  for (;;) {
    await page.click('#selection .opens-menu');
    if (await item.isVisible() || Date.now() > deadline) return item.click();
    await page.keyboard.press('Escape');
  }
}
