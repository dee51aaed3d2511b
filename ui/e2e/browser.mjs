// The one way the tests start a browser: Debian's Chromium, headless, with nothing that
// talks to the outside. With LPMOS_BROWSER=firefox it is Debian's Firefox, driven over WebDriver BiDi.
import { chromium } from 'playwright-core';

const disabledFeatures = [
  // Even when headless, Chromium renders its toolbar as web pages in every context, which costs seconds of CPU time.
  'InitialWebUI', 'PreloadTopChromeWebUI', 'WebUIOmniboxAimPopup', 'WebUIOmniboxFullPopup', 'WebUIOmniboxPopup',
  'WebUIReloadButton',
  // Only the last --disable-features counts, so these repeat Playwright's. Compare them when you upgrade it.
  'AimEnabled', 'AvoidCorsURLLoaderRestartOnRedirect', 'AvoidUnnecessaryBeforeUnloadCheckSync',
  'DestroyProfileOnBrowserClose', 'HttpsFirstBalancedModeAutoEnable', 'HttpsUpgrades', 'LensOverlay', 'MediaRouter',
  'NetworkTimeServiceQuerying', 'OptimizationHints', 'PaintHolding', 'PreconnectToSearch',
  'SuppressFullscreenFromUnfocusedView', 'ThirdPartyStoragePartitioning',
  // These would contact the network.
  'DialMediaRouteProvider', 'GlobalMediaControls', 'Translate',
];

/** @param {string[]} [more] arguments of Chromium */
export async function launch(more = []) {
  if (process.env.LPMOS_BROWSER === 'firefox') {
    // Playwright 1.65 and later need emulation.setMediaFeaturesOverride, which Firefox ESR 153 lacks.
    const { firefox } = await import('playwright-for-firefox');
    return firefox.launch({ channel: 'moz-firefox', executablePath: '/usr/bin/firefox-esr' });
  }
  return chromium.launch({
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
    args: ['--no-sandbox', '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking',
      '--disable-component-update', '--disable-sync', `--disable-features=${disabledFeatures.join(',')}`, ...more],
  });
}
