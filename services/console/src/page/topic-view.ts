import { h } from './dom.ts';
import { messagesView } from './messages-view.ts';
import { partitionsView } from './partitions-view.ts';
import { settingsView } from './settings-view.ts';
import type { View } from './view.ts';

const tabs = [
  { path: '', title: 'Partitions', open: partitionsView },
  { path: 'messages', title: 'Messages', open: messagesView },
  { path: 'settings', title: 'Settings', open: topicSettings },
] as const;

/** Shows one topic. Each section has its own URL, so the tabs are links. */
export function topicView(view: View): void {
  const [, , , name = '', tab = ''] = view.url.pathname.split('/').map(decodeURIComponent);
  const base = `/console/topics/${encodeURIComponent(name)}`;
  const links = tabs.map(({ path, title }) => {
    const current = path === tab ? 'page' : undefined;
    return h('a', { href: path === '' ? base : `${base}/${path}`, 'aria-current': current }, title);
  });
  const place = h('div');
  view.place.append(h('h1', {}, name), h('nav', { class: 'tabs', 'aria-label': 'Topic sections' }, ...links), place);
  (tabs.find(({ path }) => path === tab) ?? tabs[0]).open({ ...view, place }, name);
}

function topicSettings(view: View, name: string): void {
  settingsView(view, `topics/${encodeURIComponent(name)}/settings`);
}
