import type { VNode } from 'preact';
import type { ChangeInputs, TopicPage, TopicSummary } from '../../api-types.ts';
import { session } from '../api.ts';
import { bytesText, numberText, plural, rateText } from '../format.ts';
import { setQuery, usePath, useQuery } from '../router.ts';
import { useStore } from '../store.ts';
import {
  Badge,
  Card,
  type Column,
  Field,
  Loaded,
  latestOf,
  numbersIn,
  Page,
  Pager,
  Search,
  Sparkline,
  Table,
  TopicLink,
  textIn,
} from '../ui/index.ts';
import { useList } from '../use-api.ts';
import { Change } from './change.tsx';
import { HealthBadge } from './health.tsx';
import { Topic } from './topic.tsx';

const limit = 50;

const columns: readonly Column<TopicSummary>[] = [
  {
    title: 'Topic',
    sort: 'name',
    cell: ({ name, cleanup, isInternal }) => (
      <>
        <TopicLink name={name} /> {isInternal && <Badge>internal</Badge>}{' '}
        {cleanup.includes('compact') && <Badge>compacted</Badge>}
      </>
    ),
  },
  {
    title: 'State',
    sort: 'health',
    cell: ({ health, unhealthy, isBeingDeleted }) =>
      isBeingDeleted ? (
        <Badge tone="warning">being deleted</Badge>
      ) : (
        <>
          <HealthBadge health={health} /> {unhealthy > 0 && <small>{numberText(unhealthy)}&nbsp;affected</small>}
        </>
      ),
  },
  { title: 'Partitions', sort: 'partitions', isNumber: true, cell: ({ partitions }) => numberText(partitions) },
  { title: 'Replicas', sort: 'replicas', isNumber: true, cell: ({ replicas }) => replicas },
  {
    title: 'Size of all replicas',
    sort: 'size',
    isNumber: true,
    cell: ({ sizeBytes }) => bytesText(sizeBytes),
  },
  {
    title: 'Bytes in',
    isNumber: true,
    hint: 'The last hour',
    cell: ({ bytesIn }) =>
      bytesIn ? (
        <span class="meter">
          {rateText(latestOf(bytesIn) ?? 0)}
          <Sparkline values={bytesIn} />
        </span>
      ) : null,
  },
];

export function Topics(): VNode {
  const [, name] = usePath();
  return name ? <Topic name={name} /> : <TopicList />;
}

/** The broker filters and sorts the topics, so the page stays small regardless of their number. */
function TopicList(): VNode {
  const { search, sort, descending, internal, from } = useQuery();
  const state = useStore(session);
  const page = useList<TopicPage>(
    'topics',
    { search, sort, descending, internal, from, limit, sizes: sort === 'size' },
    'sizes',
  );
  const mayCreate = state?.isWritable && state.user?.canCreateTopics;
  const none = state?.methods.length ? (
    'There are no topics that you may describe.'
  ) : (
    <>
      There are no topics yet. Create one with{' '}
      <code>naru topics --create --topic orders --bootstrap-server HOST:PORT</code>
    </>
  );
  return (
    <Page title="Topics" actions={mayCreate && <CreateTopic />}>
      <div class="toolbar">
        <Search label="Search topics" />
        <label class="check">
          <input
            type="checkbox"
            checked={internal === 'true'}
            onChange={(event) => setQuery({ internal: event.currentTarget.checked, from: '' })}
          />
          Internal topics
        </label>
        <output>{page.data && plural(page.data.total, 'topic')}</output>
      </div>
      <Card>
        <Loaded from={page}>
          {({ topics, total }) => (
            <>
              <Table
                label="Topics"
                columns={columns}
                rows={topics}
                rowKey={({ name }) => name}
                empty={search ? `No topic has “${search}” in its name.` : none}
              />
              <Pager total={total} size={limit} />
            </>
          )}
        </Loaded>
      </Card>
    </Page>
  );
}

function CreateTopic(): VNode {
  return (
    <Change kind="create-topic" title="Create topic" look="primary" input={topicIn}>
      <Field label="Name" hint="Letters, digits, periods, underscores and hyphens.">
        <input name="name" required autocapitalize="off" />
      </Field>
      <div class="fields">
        <Field label="Partitions">
          <input name="partitions" type="number" min={1} placeholder="default" />
        </Field>
        <Field label="Replication factor">
          <input name="replicationFactor" type="number" min={1} placeholder="default" />
        </Field>
      </div>
      <Field
        label="Settings"
        hint="Optional. One name=value per line, such as cleanup.policy=compact or retention.ms=86400000."
      >
        <textarea name="settings" rows={3} spellcheck={false} />
      </Field>
    </Change>
  );
}

function topicIn(form: FormData): ChangeInputs['create-topic'] {
  const settings = new Map<string, string>();
  for (const line of textIn(form, 'settings').match(/\S.*/g) ?? []) {
    const [, name, value = ''] = /^([^\s=]+)\s*=(.*)$/.exec(line) ?? [];
    if (name === undefined) throw new Error(`The setting “${line}” must have the form name=value.`);
    if (settings.has(name)) throw new Error(`The setting ${name} appears twice. Remove one of the lines.`);
    settings.set(name, value.trim());
  }
  return {
    name: textIn(form, 'name').trim(),
    ...numbersIn(form, 'partitions', 'replicationFactor'),
    settings: Object.fromEntries(settings),
  };
}
