import type { TopicOrder, TopicPage, TopicSummary } from '../api-types.ts';
import { get, queryOf } from './api.ts';
import { changeForm, field } from './change-form.ts';
import { h, render } from './dom.ts';
import { bytesText, numberText, plural } from './format.ts';
import { topicHealth } from './health.ts';
import { type Column, table } from './table.ts';
import { announce, keepFresh, type View } from './view.ts';

const pageSize = 100;

interface Choice {
  search: string;
  sort: TopicOrder;
  descending: boolean;
  internal: boolean;
  limit: number;
}

const columns: readonly Column[] = [
  { title: 'Topic', order: 'name' },
  { title: 'State', order: 'health' },
  { title: 'Partitions', order: 'partitions', isNumber: true },
  { title: 'Replicas', order: 'replicas', isNumber: true },
  { title: 'Size', order: 'size', isNumber: true, hint: 'Total size of all replicas' },
];

/** Lists the topics. The broker filters and sorts them, so the page stays small regardless of their number. */
export function topicsView(view: View): void {
  const choice = choiceIn(view.url.searchParams);
  const result = h('div');
  const search = h('input', {
    type: 'search',
    value: choice.search,
    placeholder: 'Search',
    'aria-label': 'Search topics',
    oninput: (event) => change({ search: (event.target as HTMLInputElement).value, limit: pageSize }),
  });
  const internal = h('input', {
    type: 'checkbox',
    checked: choice.internal,
    onchange: (event) => change({ internal: (event.target as HTMLInputElement).checked }),
  });
  view.place.append(
    h('h1', {}, 'Topics'),
    h('div', { class: 'controls', role: 'search' }, search, h('label', {}, internal, ' Internal topics')),
    ...[createTopicForm()].filter((form) => form !== null),
    result,
  );
  let withSizes = choice.sort === 'size';
  const topics = keepFresh(
    { place: result, signal: view.signal },
    async (signal) => get<TopicPage>('topics', { ...choice, sizes: withSizes }, signal),
    (page) => {
      render(result, ...topicList(page, choice, change));
      // The first response needs no other broker. Sizes are loaded afterwards.
      if (withSizes) return;
      withSizes = true;
      topics.now();
    },
  );
  function change(changes: Partial<Choice>): void {
    Object.assign(choice, changes);
    const { limit: _, ...shown } = choice;
    view.replaceUrl(queryOf({ ...shown, sort: choice.sort === 'name' ? '' : choice.sort }));
    topics.now();
  }
}

function createTopicForm(): HTMLElement | null {
  const count = (form: FormData, name: string): number | undefined => Number(form.get(name)) || undefined;
  return changeForm({
    title: 'Create a topic',
    path: 'topics',
    fields: [
      field('Name', h('input', { name: 'name', required: true, maxlength: 249, pattern: '[a-zA-Z0-9._\\-]+' })),
      field('Partitions', h('input', { name: 'partitions', type: 'number', min: 1, placeholder: 'default' })),
      field('Replicas', h('input', { name: 'replicas', type: 'number', min: 1, placeholder: 'default' })),
    ],
    body: (form) => ({
      name: form.get('name'),
      partitions: count(form, 'partitions'),
      replicationFactor: count(form, 'replicas'),
    }),
    done: ({ name }: { readonly name: string }) => `Topic ${name} was created.`,
  });
}

function choiceIn(parameters: URLSearchParams): Choice {
  return {
    search: parameters.get('search') ?? '',
    sort: (parameters.get('sort') ?? 'name') as TopicOrder,
    descending: parameters.get('descending') === 'true',
    internal: parameters.get('internal') === 'true',
    limit: pageSize,
  };
}

function topicList({ topics, total }: TopicPage, choice: Choice, change: (to: Partial<Choice>) => void): HTMLElement[] {
  if (total === 0) return [emptyList(choice)];
  const sorting = {
    order: choice.sort,
    isDescending: choice.descending,
    // Users look for large numbers more often than for small ones.
    onSort: (order: string) => {
      const isSame = order === choice.sort;
      const isNumber = columns.some((column) => column.order === order && column.isNumber);
      change({ sort: order as TopicOrder, descending: isSame ? !choice.descending : isNumber === true });
    },
  };
  const more = total - topics.length;
  const count = more === 0 ? plural(total, 'topic') : `${numberText(topics.length)} of ${plural(total, 'topic')}`;
  if (choice.search !== '') announce(plural(total, 'topic'));
  return [
    h('p', { class: 'quiet' }, count),
    table('Topics', columns, topics.map(rowOf), sorting),
    h(
      'p',
      {},
      more > 0 &&
        h(
          'button',
          { type: 'button', onclick: () => change({ limit: Math.min(1_000, choice.limit + 400) }) },
          'Show more',
        ),
    ),
  ];
}

function emptyList({ search, internal }: Choice): HTMLElement {
  if (search !== '') return h('p', { class: 'empty' }, `No topic has “${search}” in its name.`);
  const create = 'naru topics --create --topic orders --bootstrap-server HOST:PORT';
  return h(
    'p',
    { class: 'empty' },
    `There are no topics yet${internal ? '' : ' besides internal ones'}. Create one: `,
    h('code', {}, create),
  );
}

function rowOf(topic: TopicSummary): { key: string; cells: (Node | string)[] } {
  const { name, health, unhealthy, partitions, replicas, sizeBytes, isBeingDeleted } = topic;
  const state = isBeingDeleted
    ? h('span', { class: 'badge under-replicated' }, 'being deleted')
    : topicHealth(health, unhealthy, partitions);
  return {
    key: name,
    cells: [
      h('a', { href: `/console/topics/${encodeURIComponent(name)}` }, name),
      state,
      numberText(partitions),
      numberText(replicas),
      bytesText(sizeBytes),
    ],
  };
}
