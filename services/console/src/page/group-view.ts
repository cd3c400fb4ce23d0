import type { GroupDetail, GroupMember, GroupPosition } from '../api-types.ts';
import { get } from './api.ts';
import { changeForm, field } from './change-form.ts';
import { h, render } from './dom.ts';
import { numberText, plural } from './format.ts';
import { groupState } from './groups-view.ts';
import { type Column, table } from './table.ts';
import { keepFresh, type View } from './view.ts';
import { visible } from './visible-text.ts';

const memberColumns: readonly Column[] = [
  { title: 'Member' },
  { title: 'Client' },
  { title: 'Address' },
  { title: 'Partitions', isNumber: true },
];

const offsetColumns: readonly Column[] = [
  { title: 'Topic' },
  { title: 'Partition', isNumber: true },
  { title: 'Committed', isNumber: true, hint: 'Offset of the next record to read' },
  { title: 'End', isNumber: true },
  { title: 'Lag', isNumber: true },
  { title: 'Consumer' },
];

/** Shows one group, with its members, their assignments and their lag. */
export function groupView(view: View): void {
  const id = view.url.searchParams.get('id') ?? '';
  const place = h('div');
  view.place.append(h('h1', { class: 'user' }, ...visible(id)), place);
  keepFresh(
    { place, signal: view.signal },
    (signal) => get<GroupDetail>('group', { id }, signal),
    (group) => render(place, ...groupPage(group)),
  );
}

/** The form that resets the offsets of a group without members. */
function resetForm({ id, offsets }: GroupDetail): HTMLElement | null {
  const topics = [...new Set(offsets.map(({ topic }) => topic))];
  return changeForm({
    title: 'Reset offsets',
    path: 'group-offsets',
    fields: [
      field('Topic', h('select', { name: 'topic' }, ...topics.map((topic) => h('option', { value: topic }, topic)))),
      field(
        'To',
        h(
          'select',
          { name: 'to' },
          h('option', { value: 'earliest' }, 'the beginning'),
          h('option', { value: 'latest' }, 'the end'),
          h('option', { value: 'time' }, 'the time'),
        ),
      ),
      field('Time', h('input', { name: 'time', type: 'datetime-local', step: 1 })),
    ],
    body: (form) => {
      const to = form.get('to');
      return {
        group: id,
        topic: form.get('topic'),
        to: to === 'time' ? new Date(String(form.get('time'))).getTime() : to,
      };
    },
    done: ({ partitions }: { readonly partitions: number }) => `${plural(partitions, 'partition')} reset.`,
  });
}

function groupPage(group: GroupDetail): (HTMLElement | null)[] {
  const { state, lag, members, offsets, coordinator, assignor } = group;
  const clients = new Map(members.map((member) => [member.id, member]));
  return [
    h(
      'p',
      {},
      groupState(state),
      ` Lag: ${plural(lag, 'message')}. The coordinator is broker ${coordinator}`,
      assignor === '' ? '.' : `; partitions are assigned by ${assignor}.`,
    ),
    h('h2', {}, 'Members'),
    members.length === 0
      ? h('p', { class: 'empty' }, 'No consumer is running in this group.')
      : table('Members', memberColumns, members.map(memberRow)),
    h('h2', {}, 'Offsets'),
    offsets.length === 0
      ? h('p', { class: 'empty' }, 'The group has no committed offsets.')
      : table(
          'Offsets',
          offsetColumns,
          offsets.map((offset) => offsetRow(offset, clients)),
        ),
    members.length === 0 && offsets.length > 0 ? resetForm(group) : null,
  ];
}

function memberRow({ id, instanceId, clientId, host, partitions }: GroupMember): {
  key: string;
  cells: (Node | string)[];
} {
  const name = h('span', { class: 'user', title: id }, ...visible(instanceId ?? id));
  return { key: id, cells: [name, h('span', { class: 'user' }, ...visible(clientId)), host, numberText(partitions)] };
}

function offsetRow(
  { topic, partition, committed, endOffset, lag, memberId }: GroupPosition,
  members: ReadonlyMap<string, GroupMember>,
): { key: string; cells: (Node | string)[] } {
  const reader = memberId === null ? undefined : members.get(memberId);
  return {
    key: `${topic}/${partition}`,
    cells: [
      h('a', { href: `/console/topics/${encodeURIComponent(topic)}` }, topic),
      String(partition),
      numberText(committed),
      numberText(endOffset),
      h('strong', {}, numberText(lag)),
      h(
        'span',
        { class: 'user', title: memberId },
        ...visible(reader?.clientId ?? (memberId === null ? 'nobody' : memberId)),
      ),
    ],
  };
}
