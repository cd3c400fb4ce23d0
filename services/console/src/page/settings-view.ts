import type { Setting } from '../api-types.ts';
import { get } from './api.ts';
import { h, render } from './dom.ts';
import { table } from './table.ts';
import { keepFresh, type View } from './view.ts';

const columns = [{ title: 'Setting' }, { title: 'Value' }, { title: 'Default' }, { title: 'Source' }];

const sources: Readonly<Record<string, string>> = {
  'dynamic-topic': 'topic override',
  'dynamic-broker': 'dynamic broker setting',
  'dynamic-default-broker': 'dynamic cluster-wide default',
  'static-broker': 'broker properties file',
  default: 'default',
};

/** Shows settings, with the overridden ones first. */
export function settingsView(view: Pick<View, 'place' | 'signal'>, path: string, parameters = {}): void {
  keepFresh(
    view,
    (signal) => get<readonly Setting[]>(path, parameters, signal),
    (settings) => {
      const changed = settings.filter(({ isDefault }) => !isDefault);
      const others = settings.filter(({ isDefault }) => isDefault);
      render(
        view.place,
        h('h2', {}, 'Changed'),
        changed.length === 0
          ? h('p', { class: 'calm' }, 'All settings have their default values.')
          : settingTable('Changed settings', changed),
        h(
          'details',
          {},
          h('summary', {}, `${others.length} with default values`),
          settingTable('Other settings', others),
        ),
      );
    },
  );
}

function settingTable(caption: string, settings: readonly Setting[]): HTMLElement {
  const rows = settings.map(({ name, value, inherited, source, isDefault, documentation }) => ({
    key: name,
    cells: [
      h('span', { title: documentation }, name),
      h('span', { class: isDefault ? 'user' : 'user changed' }, value ?? 'hidden'),
      h('span', { class: 'user' }, isDefault ? '' : (inherited ?? '–')),
      sources[source] ?? source,
    ],
  }));
  return table(caption, columns, rows);
}
