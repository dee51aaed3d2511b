// @ts-check
// The manual follows the theme that was chosen on the dashboard, also while that is open in another tab.

function followTheme() {
  document.documentElement.dataset.theme = localStorage.getItem('theme') ?? '';
}

followTheme();
addEventListener('storage', followTheme);
