import { brokerView } from './broker-view.ts';
import { clusterView } from './cluster-view.ts';
import { h } from './dom.ts';
import { groupView } from './group-view.ts';
import { groupsView } from './groups-view.ts';
import { timelineView } from './timeline-view.ts';
import { topicView } from './topic-view.ts';
import { topicsView } from './topics-view.ts';
import type { OpenView } from './view.ts';

const content = document.getElementById('content') as HTMLElement;
let leave = new AbortController();

/** Returns the page title and the view for a URL. */
function viewAt({ pathname, searchParams }: URL): readonly [title: string, open: OpenView] {
  const [, , page = '', name = ''] = pathname.split('/').map(decodeURIComponent);
  switch (page) {
    case 'topics':
      return name === '' ? ['Topics', topicsView] : [name, topicView];
    case 'groups': {
      // The group id is a query parameter, because it can be any string, including `..`, which a path cannot contain.
      const id = searchParams.get('id');
      return id === null ? ['Groups', groupsView] : [id, groupView];
    }
    case 'brokers':
      return [`Broker ${name}`, brokerView];
    case 'timeline':
      return ['Timeline', timelineView];
    default:
      return ['Cluster', clusterView];
  }
}

function open(): void {
  leave.abort();
  leave = new AbortController();
  const url = new URL(location.href);
  const [title, view] = viewAt(url);
  document.title = `${title} – Naru`;
  markCurrent(url.pathname);
  const place = h('div');
  content.replaceChildren(place);
  view({
    place,
    url,
    signal: leave.signal,
    replaceUrl: (parameters) => history.replaceState(null, '', `${url.pathname}${parameters}`),
  });
}

function markCurrent(pathname: string): void {
  const section = pathname.split('/').slice(0, 3).join('/').replace(/\/$/, '');
  for (const link of document.querySelectorAll('nav a')) {
    const isCurrent = link.getAttribute('href') === section;
    if (isCurrent) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
}

function go(href: string): void {
  history.pushState(null, '', href);
  open();
  // Move the focus, so that the Tab key and screen readers continue with the new page.
  content.focus({ preventScroll: true });
  scrollTo(0, 0);
}

/** Links within the console open without reloading the document. */
document.addEventListener('click', (event) => {
  const link = event.target instanceof Element ? event.target.closest('a') : null;
  const isPlain = event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
  if (link === null || !isPlain || event.defaultPrevented || link.target !== '') return;
  if (link.origin !== location.origin || !/^\/console(?:\/|$)/.test(link.pathname) || link.hash !== '') return;
  event.preventDefault();
  go(link.href);
});

const shortcuts = document.getElementById('shortcuts') as HTMLInputElement;
shortcuts.checked = localStorage.getItem('shortcuts') !== 'off';
shortcuts.addEventListener('change', () => localStorage.setItem('shortcuts', shortcuts.checked ? 'on' : 'off'));

document.addEventListener('keydown', (event) => {
  const isTyping = event.target instanceof HTMLElement && /^(?:INPUT|TEXTAREA|SELECT)$/.test(event.target.tagName);
  if (!shortcuts.checked || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === '/') {
    const search = document.querySelector<HTMLInputElement>('input[type=search]');
    if (search === null) return;
    event.preventDefault();
    search.focus();
    search.select();
  }
  document.querySelector<HTMLAnchorElement>(`nav a[aria-keyshortcuts="${CSS.escape(event.key)}"]`)?.click();
});

addEventListener('popstate', open);
open();
