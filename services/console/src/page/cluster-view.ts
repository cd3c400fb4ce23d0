import type { BrokerDisk, BrokerSummary, Nodes, Overview, Problem, Timeline } from '../api-types.ts';
import { get } from './api.ts';
import { h, render } from './dom.ts';
import { bytesText, durationText, numberText, plural } from './format.ts';
import { type Column, table } from './table.ts';
import { storyList } from './timeline-view.ts';
import { keepFresh, type View } from './view.ts';

const storiesShown = 5;

/** The cluster overview, with problems first. */
export function clusterView(view: View): void {
  let overview: Overview | undefined;
  let nodes: Nodes = { disks: [], coordinators: [] };
  let timeline: Timeline | undefined;
  const show = (): void => {
    if (overview !== undefined) render(view.place, ...clusterPage(overview, nodes, timeline));
  };
  keepFresh(
    view,
    async (signal) => {
      const [current, events] = await Promise.all([
        get<Overview>('overview', {}, signal),
        get<Timeline>('/v1/timeline', {}, signal),
      ]);
      return { current, events };
    },
    ({ current, events }) => {
      overview = current;
      timeline = events;
      show();
      // This request queries every node, so the page does not wait for it.
      void get<Nodes>('nodes', {}, view.signal).then(
        (response) => {
          nodes = response;
          show();
        },
        () => {},
      );
    },
  );
}

function clusterPage(overview: Overview, nodes: Nodes, timeline: Timeline | undefined): HTMLElement[] {
  const { clusterId, controller, partitions, topics } = overview;
  const { disks, coordinators } = nodes;
  const count = Object.values(partitions).reduce((sum, each) => sum + each, 0);
  return [
    h('h1', {}, 'Cluster ', h('small', {}, clusterId)),
    problemList([...overview.problems, ...nodeProblems(nodes)], overview.brokers.length, count),
    h(
      'dl',
      { class: 'facts' },
      fact('Topics', h('a', { href: '/console/topics' }, numberText(topics))),
      fact('Partitions', numberText(count)),
      fact('Controller', controller === null ? 'none' : `broker ${controller}`),
      fact(
        'Coordinators',
        coordinators.map(({ address, role }) => `${address} ${role ?? 'not responding'}`).join(', '),
      ),
    ),
    h('h2', {}, 'Brokers'),
    brokerTable(overview, disks),
    h('h2', {}, 'Recent events'),
    timeline === undefined ? h('p') : storyList(timeline, storiesShown),
    h('p', {}, h('a', { href: '/console/timeline' }, 'Full timeline')),
  ];
}

/** Less free disk space than this percentage is reported as a problem. */
const freePercentMin = 10;

function freePercentOf({ freeBytes, totalBytes }: BrokerDisk): number {
  return freeBytes === null || !totalBytes ? 100 : Math.round((freeBytes / totalBytes) * 100);
}

function nodeProblems({ disks, coordinators }: Nodes): Problem[] {
  const full = disks.filter((disk) => freePercentOf(disk) < freePercentMin);
  const silent = coordinators.filter(({ role }) => role === null);
  return [
    ...full.map((disk) => `Broker ${disk.id} has ${freePercentOf(disk)} % free disk space`),
    ...silent.map(({ address }) => `The coordinator at ${address} is not responding`),
  ].map((text) => ({ severity: 'warning', text }));
}

function problemList(problems: readonly Problem[], brokers: number, partitions: number): HTMLElement {
  if (problems.length === 0) {
    const text = `No problems: ${plural(brokers, 'broker')}, ${plural(partitions, 'partition')}, all in sync.`;
    return h('p', { class: 'calm' }, text);
  }
  return h(
    'ul',
    { class: 'problems', 'aria-label': 'Problems' },
    ...problems.map(({ severity, text, link }) =>
      h(
        'li',
        { class: severity },
        h('strong', {}, severity === 'error' ? 'Error' : 'Warning'),
        ' ',
        link === undefined ? text : h('a', { href: link }, text),
      ),
    ),
  );
}

function fact(name: string, value: Node | string): HTMLElement {
  return h('div', {}, h('dt', {}, name), h('dd', {}, value));
}

const columns: readonly Column[] = [
  { title: 'Broker' },
  { title: 'State' },
  { title: 'Address' },
  { title: 'Rack' },
  { title: 'Leaders', isNumber: true, hint: 'Partitions that the broker leads' },
  { title: 'Replicas', isNumber: true },
  { title: 'Out of sync', isNumber: true },
  { title: 'Data', isNumber: true },
  { title: 'Disk free', isNumber: true },
];

function brokerTable({ brokers, controller }: Overview, disks: readonly BrokerDisk[]): HTMLElement {
  const rows = brokers.map((broker) => {
    const disk = disks.find(({ id }) => id === broker.id);
    return {
      key: String(broker.id),
      cells: [
        h('a', { href: `/console/brokers/${broker.id}` }, String(broker.id)),
        stateOf(broker, broker.id === controller),
        h('span', { title: broker.addresses.join('\n') }, broker.addresses[0]?.replace(/^\S+ /, '') ?? '–'),
        broker.rack ?? '–',
        numberText(broker.leads),
        numberText(broker.replicas),
        h('span', { class: broker.behind > 0 ? 'bad' : undefined }, numberText(broker.behind)),
        bytesText(disk?.usedBytes),
        freeSpace(disk),
      ],
    };
  });
  return table('Brokers', columns, rows);
}

function stateOf({ state, awaySinceMs }: BrokerSummary, isController: boolean): HTMLElement {
  const since = awaySinceMs === null ? '' : ` for ${durationText(Date.now() - awaySinceMs)}`;
  const role = isController ? h('span', { class: 'badge controller' }, 'controller') : null;
  return h(
    'span',
    {},
    h('span', { class: `badge ${state}` }, `${state === 'away' ? 'offline' : state}${since}`),
    ' ',
    role,
  );
}

function freeSpace(disk: BrokerDisk | undefined): HTMLElement {
  if (disk === undefined || !disk.totalBytes) return h('span', {}, bytesText(disk?.freeBytes));
  const percent = freePercentOf(disk);
  return h(
    'span',
    { class: percent < freePercentMin ? 'bad' : undefined },
    `${bytesText(disk.freeBytes)} (${percent} %)`,
  );
}
