import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { HangingTransaction, TransactionPage, TransactionSummary } from '../../api-types.ts';
import { durationText, numberText, plural } from '../format.ts';
import { useQuery } from '../router.ts';
import {
  Badge,
  Card,
  type Column,
  Loaded,
  Page,
  Pager,
  Search,
  Table,
  Time,
  type Tone,
  TopicLink,
} from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { Change } from './change.tsx';

const limit = 50;

const states: Readonly<Record<string, readonly [tone: Tone, text: string]>> = {
  Empty: ['neutral', 'idle'],
  Ongoing: ['info', 'open'],
  PrepareCommit: ['info', 'committing'],
  PrepareAbort: ['warning', 'aborting'],
  CompleteCommit: ['good', 'committed'],
  CompleteAbort: ['neutral', 'aborted'],
};

const columns: readonly Column<TransactionSummary>[] = [
  { title: 'Transactional id', cell: ({ id }) => id },
  {
    title: 'State',
    cell: ({ state }) => <Badge tone={states[state]?.[0] ?? 'neutral'}>{states[state]?.[1] ?? state}</Badge>,
  },
  {
    title: 'Open for',
    cell: ({ startedMs, timeoutMs }) =>
      startedMs !== null && (
        <>
          {durationText(Date.now() - startedMs)} <small>of {durationText(timeoutMs)}</small>
        </>
      ),
  },
  {
    title: 'Partitions',
    cell: ({ partitions }) =>
      [...new Set(partitions.map(({ topic }) => topic))].map((name) => (
        <div key={name}>
          <TopicLink name={name} />{' '}
          <small>{partitions.flatMap(({ topic, partition }) => (topic === name ? partition : [])).join(', ')}</small>
        </div>
      )),
  },
  {
    title: 'Producer',
    cell: ({ producerId, producerEpoch }) => (
      <>
        {producerId} <small>epoch {producerEpoch}</small>
      </>
    ),
  },
  { title: 'Coordinator', cell: ({ coordinator }) => `Broker ${coordinator}` },
  { title: '', cell: ({ id, state }) => state === 'Ongoing' && <Abort id={id} /> },
];

export function Transactions(): VNode {
  const { search, from } = useQuery();
  const page = useApi<TransactionPage>('transactions', { search, from, limit });
  const may = useMay();
  const [scans, setScans] = useState(0);
  return (
    <Page title="Transactions">
      <div class="toolbar">
        <Search label="Search transactional ids" />
        <output>{page.data && plural(page.data.total, 'transactional id')}</output>
      </div>
      <Card>
        <Loaded from={page}>
          {({ transactions, total }) => (
            <>
              <Table
                label="Transactions"
                columns={columns}
                rows={transactions}
                rowKey={({ id }) => id}
                empty="There are no transactions to show."
              />
              <Pager total={total} size={limit} />
            </>
          )}
        </Loaded>
      </Card>
      {may('describe') && (
        <Card
          title="Hanging transactions"
          actions={
            <button type="button" onClick={() => setScans(scans + 1)}>
              Scan partitions
            </button>
          }
        >
          <p class="muted">
            A hanging transaction is open in a partition, but no coordinator will end it. It blocks consumers that use{' '}
            <code>read_committed</code>.
          </p>
          {scans > 0 && <Hanging key={scans} mayAbort={may('alter') || may('cluster-action')} />}
        </Card>
      )}
    </Page>
  );
}

function Abort({ id }: { readonly id: string }): VNode | null {
  const may = useMay('transactional-id', id);
  return may('write') ? (
    <Change
      kind="abort-transaction"
      title={`Abort ${id}`}
      label="Abort"
      look="danger"
      input={() => ({ transactionalId: id })}
    />
  ) : null;
}

function Hanging({ mayAbort }: { readonly mayAbort: boolean }): VNode {
  return (
    <Loaded from={useApi<readonly HangingTransaction[]>('transactions/hanging', {}, 0)}>
      {(rows) => (
        <Table
          label="Hanging transactions"
          rows={rows}
          empty="No transaction is hanging in the topics that you may read."
          columns={[
            { title: 'Topic', cell: ({ topic }) => <TopicLink name={topic} /> },
            { title: 'Partition', cell: ({ partition }) => partition },
            { title: 'First offset', cell: ({ startOffset }) => numberText(startOffset) },
            { title: 'Producer', cell: ({ producerId }) => producerId },
            { title: 'Last write', cell: ({ lastActiveMs }) => <Time ms={lastActiveMs} /> },
            mayAbort && {
              title: '',
              cell: ({ topic, partition, startOffset }) => (
                <Change
                  kind="abort-hanging-transaction"
                  title={`Abort in ${topic}-${partition}`}
                  label="Abort"
                  look="danger"
                  input={() => ({ topic, partition, startOffset })}
                />
              ),
            },
          ]}
        />
      )}
    </Loaded>
  );
}
