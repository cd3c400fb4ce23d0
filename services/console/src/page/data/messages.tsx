import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { queryOf } from '../api.ts';
import { bytesText, numberText, plural } from '../format.ts';
import { setQuery, useQuery } from '../router.ts';
import { useStore } from '../store.ts';
import { DialogButton, Empty, Loading, Notice, Progress } from '../ui/index.ts';
import { useMay } from '../use-api.ts';
import { Download } from './download.tsx';
import { MessageControls, parametersOf } from './message-controls.tsx';
import { MessageList } from './message-list.tsx';
import { MessageReader, type Reading } from './message-reader.ts';
import { Produce } from './produce.tsx';

const transactionsShown = 3;

export function Messages({ topic }: { readonly topic: string }): VNode {
  const query = useQuery();
  const parameters = parametersOf(query);
  const isLive = Boolean(query.live);
  const isFiltered = Boolean(query.key || query.text || query.where);
  const [round, setRound] = useState(0);
  const refresh = (): void => setRound((last) => last + 1);
  const reader = useMemo(() => new MessageReader(topic, parameters), [topic, queryOf(parameters), isLive, round]);
  const reading = useStore(reader.state);
  useLayoutEffect(() => {
    void (isLive ? reader.follow() : reader.more());
    return () => reader.stop();
  }, [reader]);
  const mayWrite = useMay('topic', topic)('write');
  const { records, page, isBusy, error } = reading;
  const nothing = isLive
    ? 'Waiting for messages…'
    : page?.next
      ? 'Nothing found so far.'
      : isFiltered
        ? 'No message matches.'
        : 'There are no messages.';
  return (
    <>
      <MessageControls onSearch={refresh} />
      <Problems reading={reading} />
      <section class="card">
        <header class="message-bar">
          <Count reading={reading} isFiltered={isFiltered} />
          {isFiltered && !isLive && <SearchProgress reader={reader} />}
          <div class="actions">
            <button
              type="button"
              class="live"
              aria-pressed={isLive}
              onClick={() => setQuery({ live: !isLive, from: '', at: '' })}
            >
              Live
            </button>
            <DialogButton title="Download messages" label="Download">
              <Download topic={topic} parameters={parameters} />
            </DialogButton>
            {mayWrite && (
              <DialogButton title="Produce a message" label="Produce">
                <Produce topic={topic} onSent={refresh} />
              </DialogButton>
            )}
          </div>
        </header>
        {records.length > 0 && (
          <MessageList records={records} source={{ topic, parameters, mayWrite, onSent: refresh }} />
        )}
        {records.length === 0 && !error && (page ? <Empty>{nothing}</Empty> : isBusy && <Loading />)}
        {!isLive && records.length > 0 && page?.next && (
          <div class="pager flush">
            <button type="button" aria-busy={isBusy} onClick={() => isBusy || reader.more()}>
              Show more
            </button>
          </div>
        )}
      </section>
    </>
  );
}

function Count({ reading, isFiltered }: { readonly reading: Reading; readonly isFiltered: boolean }): VNode {
  const { records, scanned, scannedBytes, isBusy } = reading;
  return (
    <p role="status" aria-busy={isBusy}>
      <strong>{plural(records.length, 'message')}</strong>
      {isFiltered && ` found in ${numberText(scanned)} (${bytesText(scannedBytes)})`}
    </p>
  );
}

function SearchProgress({ reader }: { readonly reader: MessageReader }): VNode | null {
  const { page, scanned, isBusy, error } = useStore(reader.state);
  if (page ? page.next === null : error) return null;
  const share = scanned / (scanned + (page?.remaining ?? 1));
  return (
    <div class="progress-line">
      <Progress label="Searched" value={share} max={1} />
      {Math.floor(100 * share)}%
      <button type="button" onClick={() => (isBusy ? reader.stop() : reader.more())}>
        {isBusy ? 'Stop' : 'Continue'}
      </button>
    </div>
  );
}

function Problems({ reading: { page, error, undecoded, hasSkipped } }: { readonly reading: Reading }): VNode {
  const { offline = [], openTransactions: open = [] } = page ?? {};
  const named = open
    .slice(0, transactionsShown)
    .map(
      ({ transactionalId, producerId, partition, firstOffset }) =>
        `${transactionalId ?? `producer ${producerId}`} in partition ${partition} from offset ${firstOffset}`,
    );
  const others = open.length > named.length ? `, and ${open.length - named.length} more` : '';
  const subject = open.length === 1 ? 'A transaction is' : 'Transactions are';
  return (
    <>
      {error && <Notice tone="error">{error}</Notice>}
      {offline.length > 0 && (
        <Notice tone="error">
          {offline.length === 1
            ? `Partition ${offline[0]} was skipped because it has no leader.`
            : `Partitions ${offline.join(', ')} were skipped because they have no leader.`}
        </Notice>
      )}
      {open.length > 0 && (
        <Notice tone="info">{`${subject} open: ${named.join(', ')}${others}. Consumers with read_committed wait there.`}</Notice>
      )}
      {undecoded && (
        <Notice tone="warning">{`The search could not decode ${plural(undecoded.count, 'message')}: ${undecoded.reason}.`}</Notice>
      )}
      {hasSkipped && <Notice tone="info">The live view has skipped messages to keep up with the topic.</Notice>}
    </>
  );
}
