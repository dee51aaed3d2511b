// @ts-check
// The second click of a double click must not act again, or land on the button of the dialog that the first has opened.

const topDialog = () => [...document.querySelectorAll('dialog[open]')].at(-1);

export function ignoreDoubleClicks() {
  let dialog = topDialog(), hasSentChange = false;
  addEventListener('change-sent', () => { hasSentChange = true; });
  addEventListener('click', (e) => {
    if (e.detail <= 1) {
      dialog = topDialog();
      hasSentChange = false;
    } else if (hasSentChange || dialog !== topDialog()) {
      e.preventDefault();
      e.stopPropagation();
    }
  }, { capture: true });
}
