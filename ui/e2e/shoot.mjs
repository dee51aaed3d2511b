// Saves pictures of a screen to the directory in LPMOS_SHOTS, if that is set.

/** Takes one for a phone and one for a laptop in each theme, with the selector in view. */
export async function shoot(page, name, selector) {
  if (!process.env.LPMOS_SHOTS) return;
  for (const colorScheme of ['dark', 'light']) {
    await page.emulateMedia({ colorScheme });
    for (const width of [390, 1280]) {
      await page.setViewportSize({ width, height: 900 });
      await page.locator(selector).first().scrollIntoViewIfNeeded();
      await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/${name}-${colorScheme}-${width}.png`, animations: 'disabled' });
    }
  }
}
