// Starts an action for the machines that are selected in the list.

export async function actOnSelection(page, action) {
  if (action === 'install') return page.click('#selection [data-do=install]');
  await page.click('#selection .opens-menu');
  return page.click(`.menu [data-act=${action}]:enabled`);
}
