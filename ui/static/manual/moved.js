// @ts-check
// A node never sees the anchor of a link. So if the page has moved, or lacks that heading, this asks
// the node where the heading is now (ui/manual/moved.go).

function followMovedHeading() {
  const former = new URLSearchParams(location.search).get('from');
  const section = location.hash.slice(1);
  if (!former && (!section || document.getElementById(section))) return;
  const page = former ? `/manual/${encodeURIComponent(former)}` : location.pathname;
  location.replace(`${page}?${new URLSearchParams({ section })}`);
}

addEventListener('DOMContentLoaded', followMovedHeading);
addEventListener('hashchange', followMovedHeading);
