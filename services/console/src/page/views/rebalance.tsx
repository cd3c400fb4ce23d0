import type { VNode } from 'preact';
import type { Nodes, Overview, PartitionMove, Reassignments } from '../../api-types.ts';
import { bytesText, durationText, numberText, plural } from '../format.ts';
import {
  Badge,
  Card,
  type Column,
  Field,
  Loaded,
  Notice,
  numbersIn,
  Page,
  Progress,
  Table,
  TopicLink,
} from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { Change } from './change.tsx';

const refreshMs = 1_500;

export function Rebalance(): VNode {
  const progress = useApi<Reassignments>('reassignments', {}, refreshMs);
  const { job, total = 0 } = progress.data ?? {};
  const mayAlter = useMay()('alter') && progress.data !== undefined;
  const isActive = total > 0 || job?.state === 'running' || job?.state === 'cancelling';
  const drained = job?.drainedBrokers ?? [];
  const action = isActive ? (
    <Change kind="cancel-reassignments" title="Cancel moves" look="danger" input={() => ({})} />
  ) : (
    <Change
      kind="rebalance"
      title="Plan a rebalance"
      look="primary"
      input={(form) => ({ ...throttleIn(form), include: form.getAll('include').map(Number) })}
    >
      <p class="muted">A rebalance distributes data and leaders evenly, and moves as few bytes as possible.</p>
      <ThrottleField />
      {drained.map((id) => (
        <label key={id} class="check">
          <input type="checkbox" name="include" value={id} />
          Use drained broker {id} again
        </label>
      ))}
    </Change>
  );
  return (
    <Page title="Rebalance" actions={mayAlter && action}>
      <Loaded from={progress}>
        {(data) => (
          <>
            <Job {...data} />
            {[...(job?.obstacles ?? []), ...data.obstacles].map((text) => (
              <Notice key={text} tone="warning">
                {text}
              </Notice>
            ))}
            <Card title="Distribution">
              <Distribution drained={drained} mayDrain={mayAlter && !isActive} />
            </Card>
            <Card title="Current moves">
              <Table
                label="Current moves"
                columns={moveColumns}
                rows={data.moves}
                empty="No partition is being moved."
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}

export function Drain({ broker }: { readonly broker: number }): VNode {
  return (
    <Change
      kind="drain"
      title={`Drain broker ${broker}`}
      label="Drain"
      next="/console/rebalance"
      input={(form) => ({ broker, ...throttleIn(form) })}
    >
      <p class="muted">A drain moves all replicas to other brokers, so that this broker can be removed.</p>
      <ThrottleField />
    </Change>
  );
}

function ThrottleField(): VNode {
  return (
    <Field label="Throttle in MB/s" hint="Limits the copying, so that clients keep their bandwidth.">
      <input name="rate" type="number" min={0.001} step="any" placeholder="default" />
    </Field>
  );
}

function throttleIn(form: FormData): { throttle?: number } {
  const { rate } = numbersIn(form, 'rate');
  return rate === undefined ? {} : { throttle: Math.round(rate * 1e6) };
}

const jobTones = { running: 'info', cancelling: 'warning', completed: 'good', cancelled: 'neutral' } as const;

function Job({ job, total, copiedBytes, totalBytes }: Reassignments): VNode | null {
  // A finished job must not suggest that the current moves are finished too.
  if (job === undefined || (total > 0 && ['completed', 'cancelled'].includes(job.state))) return null;
  const { description, state, movesDone, movesTotal, remainingMs } = job;
  const exact = totalBytes > 0 ? copiedBytes / totalBytes : movesDone / (movesTotal || 1);
  const share = state === 'completed' ? 1 : Math.min(exact, 0.99);
  return (
    <Card
      title={description.replace(/^./, (first) => first.toUpperCase())}
      actions={<Badge tone={jobTones[state]}>{state}</Badge>}
    >
      <div class="stack">
        <Progress label="Overall progress" value={share} max={1} tone={jobTones[state]} />
        <p>
          <strong>{Math.floor(share * 100)} %</strong> · {numberText(movesDone)} of {plural(movesTotal, 'partition')} ·{' '}
          {bytesText(copiedBytes)} of {bytesText(totalBytes)}
          {state === 'running' && remainingMs !== null && ` · about ${durationText(remainingMs)} left`}
        </p>
      </div>
    </Card>
  );
}

function Distribution({
  drained,
  mayDrain,
}: {
  readonly drained: readonly number[];
  readonly mayDrain: boolean;
}): VNode {
  const overview = useApi<Overview>('overview', {}, refreshMs);
  const disks = useApi<Nodes>('nodes').data?.disks;
  const rows = (overview.data?.brokers ?? []).map((broker) => ({
    ...broker,
    bytes: disks?.find(({ id }) => id === broker.id)?.usedBytes,
  }));
  const bars = (
    title: string,
    field: 'bytes' | 'replicas' | 'leads',
    format = numberText,
  ): Column<(typeof rows)[number]> => {
    const max = Math.max(...rows.map((row) => row[field] ?? 0));
    return {
      title,
      cell: (row) => (
        <span class="meter wide">
          <Progress label={title} value={row[field] ?? 0} max={max} />
          {format(row[field])}
        </span>
      ),
    };
  };
  return (
    <Loaded from={overview}>
      {() => (
        <Table
          label="Distribution"
          rows={rows}
          columns={[
            {
              title: 'Broker',
              cell: ({ id, state, replicas }) => (
                <>
                  <a href={`/console/brokers/${id}`}>Broker {id}</a>{' '}
                  {state === 'away' && <Badge tone="error">offline</Badge>}{' '}
                  {drained.includes(id) && <Badge>{replicas > 0 ? 'draining' : 'drained'}</Badge>}
                </>
              ),
            },
            bars('Data', 'bytes', bytesText),
            bars('Replicas', 'replicas'),
            bars('Leaders', 'leads'),
            mayDrain && { title: '', cell: ({ id, replicas }) => replicas > 0 && <Drain broker={id} /> },
          ]}
        />
      )}
    </Loaded>
  );
}

const moveColumns: readonly Column<PartitionMove>[] = [
  { title: 'Topic', cell: ({ topic }) => <TopicLink name={topic} /> },
  { title: 'Partition', cell: ({ partition }) => partition },
  {
    title: 'From broker',
    cell: ({ removing, directories }) => [removing, directories?.from ?? []].flat().join(', ') || '–',
  },
  { title: 'To broker', cell: ({ adding, directories }) => [adding, directories?.to ?? []].flat().join(', ') || '–' },
  {
    title: 'Copied',
    cell: ({ copiedBytes, totalBytes }) => (
      <span class="meter wide">
        <Progress label="Copied" value={copiedBytes} max={totalBytes} />
        {bytesText(copiedBytes)} of {bytesText(totalBytes)}
      </span>
    ),
  },
];
