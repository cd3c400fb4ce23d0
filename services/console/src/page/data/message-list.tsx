import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Content, RecordView, TransactionOutcome } from '../../api/records.ts';
import { Badge, Text, Time, type Tone } from '../ui/index.ts';
import { MessageDetail, type MessageSource } from './message-detail.tsx';
import { Code } from './parts.tsx';

const previewLength = 200;

const outcomes: Partial<Record<TransactionOutcome, readonly [Tone, string]>> = {
  open: ['info', 'Open transaction'],
  aborted: ['warning', 'Aborted'],
  pending: ['neutral', 'Outcome unknown'],
};

export function MessageList({
  records,
  source,
}: {
  readonly records: readonly RecordView[];
  readonly source: MessageSource;
}): VNode {
  const isToday = records.every(
    ({ timestampMs }) => new Date(timestampMs).toDateString() === new Date().toDateString(),
  );
  const keyLength = records.reduce((max, { key }) => Math.max(max, (key?.decoded?.json ?? key?.text ?? '').length), 12);
  return (
    <div
      class="messages flush"
      style={{ '--time': isToday ? '4.5rem' : '9.5rem', '--key': `min(${keyLength / 2}rem, 38%)` }}
    >
      <div class="message-row" aria-hidden="true">
        {['Time', 'Partition', 'Offset', 'Key', 'Value'].map((title) => (
          <span key={title}>{title}</span>
        ))}
      </div>
      {records.map((record) => (
        <Message key={`${record.partition}-${record.offset}`} record={record} source={source} />
      ))}
    </div>
  );
}

function Message({ record, source }: { readonly record: RecordView; readonly source: MessageSource }): VNode {
  const [isOpen, setOpen] = useState(false);
  const { partition, offset, timestampMs, key, value, transaction, error } = record;
  const [tone, outcome] = (transaction && outcomes[transaction.outcome]) ?? [];
  return (
    <details class="message" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary class="message-row">
        <span>
          <Time ms={timestampMs} />
        </span>
        <span data-label="Partition">{partition}</span>
        <span data-label="Offset">{offset}</span>
        <span>{!error && <Preview content={key} nothing="no key" />}</span>
        <span>
          {tone && <Badge tone={tone}>{outcome}</Badge>}
          {(key?.problem ?? value?.problem) && <Badge tone="warning">Not decoded</Badge>}
          {error ? <Badge tone="error">Unreadable</Badge> : <Preview content={value} nothing="tombstone" />}
        </span>
      </summary>
      {isOpen && <MessageDetail listed={record} source={source} />}
    </details>
  );
}

function Preview({ content, nothing }: { readonly content: Content | null; readonly nothing: string }): VNode {
  if (!content?.bytes) return <i>{content ? 'empty' : nothing}</i>;
  const { kind, text, decoded } = content;
  const start = (decoded?.readable ?? decoded?.json ?? text).replace(/[ \t\r\n]+/g, ' ').slice(0, previewLength);
  return (
    <samp>
      {decoded ? <Code text={start} /> : <Text value={kind === 'text' ? start : start.replace(/../g, '$& ')} />}
    </samp>
  );
}
