import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { type Content, type RecordView, wholeBytesMax } from '../../api/records.ts';
import { get, type Parameters, session } from '../api.ts';
import { bytesText, exactTimeText } from '../format.ts';
import { useStore } from '../store.ts';
import { DialogButton, Notice, Text } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { originOf, RetryJob } from './dead-letter.tsx';
import { isTruncated, jsonLine, plainText } from './export-formats.ts';
import { topicPath } from './message-reader.ts';
import { Code, CopyButton } from './parts.tsx';
import { Produce, SendAgain } from './produce.tsx';
import { hexDump, indentedJson } from './syntax.ts';

/** Where the messages of a list come from. */
export interface MessageSource {
  readonly topic: string;
  readonly parameters: Parameters;
  readonly mayWrite: boolean;
  onSent(): void;
}

const shownBytes = { first: 65_536, max: 1_048_576 };

function isPartial({ key, value, headers, areHeadersCut }: RecordView): boolean {
  return areHeadersCut || [key, value, ...headers.map(([, content]) => content)].some(isTruncated);
}

export function MessageDetail({
  listed,
  source,
}: {
  readonly listed: RecordView;
  readonly source: MessageSource;
}): VNode {
  const { partition, offset, timestampMs, transaction } = listed;
  const { keyFormat, valueFormat } = source.parameters;
  const [path, place] = [
    `${topicPath(source.topic)}/record`,
    { partition, offset, keyFormat, valueFormat, uncommitted: true },
  ];
  const [bytes, setBytes] = useState(shownBytes.first);
  const { data: record = listed, error } = useApi<RecordView>(isPartial(listed) ? path : null, { ...place, bytes }, 0);
  const whole = async (): Promise<RecordView> => {
    const found = isPartial(record) ? await get<RecordView>(path, place) : record;
    if (isPartial(found)) throw new Error(`The message exceeds the limit of ${bytesText(wholeBytesMax)}.`);
    return found;
  };
  const origin = useStore(session)?.isWritable && originOf(record);
  const problem = record.error ?? error?.message;
  const copy = (part: 'key' | 'value'): VNode | null =>
    record[part] && <CopyButton label={`Copy ${part}`} text={async () => plainText((await whole())[part]!)} />;
  return (
    <div class="message-detail">
      {problem && <Notice tone="error">{problem}</Notice>}
      {record.value && <ContentBlock title="Value" content={record.value} />}
      <div>
        {record.key && <ContentBlock title="Key" content={record.key} />}
        <Pairs
          title="Headers"
          pairs={record.headers.map(([name, content]) => [name, content ? plainText(content) : '(null)'])}
        />
        <Pairs
          title="Details"
          pairs={[
            ['Timestamp', exactTimeText(timestampMs)],
            ...(transaction ? [['Transaction', `${transaction.outcome}, producer ${transaction.producerId}`]] : []),
          ]}
        />
      </div>
      {record !== listed && isPartial(record) && (
        <Notice tone="info">The message is too large to show in full. Copy it to receive the rest.</Notice>
      )}
      {!record.error && (
        <footer>
          {isPartial(record) && bytes < shownBytes.max && (
            <button type="button" onClick={() => setBytes(shownBytes.max)}>
              Show up to 1 MB
            </button>
          )}
          {copy('value')}
          {copy('key')}
          <CopyButton label="Copy as JSON" text={async () => jsonLine(await whole())} />
          {source.mayWrite && <Resending record={record} source={source} />}
          {origin && <RetryJob {...origin} />}
        </footer>
      )}
    </div>
  );
}

function Resending({ record, source }: { readonly record: RecordView; readonly source: MessageSource }): VNode {
  // Invalid UTF-8 that is shown as text has lost bytes.
  const isLossy = (part: Content | null): unknown => part?.isCut || (part?.problem && part.text.includes('\ufffd'));
  const isComplete = !isPartial(record) && ![record.key, record.value].some(isLossy);
  return (
    <>
      <DialogButton title="Send again">
        <SendAgain {...source} record={record} />
      </DialogButton>
      {isComplete && (
        <DialogButton title="Edit and send">
          <Produce {...source} record={record} />
        </DialogButton>
      )}
    </>
  );
}

function ContentBlock({ title, content }: { readonly title: string; readonly content: Content }): VNode {
  const { kind, text, decoded, bytes, problem } = content;
  const body = useMemo(
    () =>
      decoded ? (
        <Code text={indentedJson(decoded.readable ?? decoded.json ?? text)} />
      ) : (
        <Text value={kind === 'text' ? text : hexDump(text)} />
      ),
    [content],
  );
  return (
    <section aria-label={title}>
      <h3>
        {title}{' '}
        <small>
          {decoded?.format ?? (kind === 'text' ? 'Text' : 'Binary')} · {bytesText(bytes)}
        </small>
      </h3>
      {problem && <Notice tone="warning">{`Not decoded: ${problem}.`}</Notice>}
      <pre class={decoded || kind === 'text' ? 'source' : 'source unwrapped'}>
        {body}
        {isTruncated(content) && ' …'}
      </pre>
    </section>
  );
}

function Pairs({ title, pairs }: { readonly title: string; readonly pairs: readonly string[][] }): VNode | null {
  if (pairs.length === 0) return null;
  return (
    <section aria-label={title}>
      <h3>{title}</h3>
      <dl class="message-pairs">
        {pairs.map(([name = '', value = '']) => (
          <>
            <dt>
              <Text value={name} />
            </dt>
            <dd>
              <Text value={value} />
            </dd>
          </>
        ))}
      </dl>
    </section>
  );
}
