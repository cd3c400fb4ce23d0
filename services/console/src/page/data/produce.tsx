import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import {
  type Content,
  type NewContent,
  type RecordView,
  type WrittenFormat,
  type WrittenRecord,
  writtenFormats,
} from '../../api/records.ts';
import { post, queryOf } from '../api.ts';
import { ActionForm, Field, Notice, numbersIn, Options } from '../ui/index.ts';
import { originOf } from './dead-letter.tsx';
import { plainText } from './export-formats.ts';
import { titlesOf } from './message-controls.tsx';
import { topicPath } from './message-reader.ts';
import { indentedJson } from './syntax.ts';

interface Target {
  readonly topic: string;
  onSent(): void;
}

type Header = readonly [name: string, value: NewContent | null];

const kinds: Readonly<Record<string, WrittenFormat>> = {
  JSON: 'json',
  Integer: 'int',
  Long: 'long',
  Float: 'float',
  Double: 'double',
  UUID: 'uuid',
};

async function send({ topic, onSent }: Target, route: string, body: object): Promise<string> {
  const { partition, offset } = await post<WrittenRecord>(`${topicPath(topic)}/${route}`, body);
  onSent();
  return `The message was written to partition ${partition} at offset ${offset}.`;
}

export function SendAgain({ record, ...target }: Target & { readonly record: RecordView }): VNode {
  const { partition, offset, transaction } = record;
  return (
    <ActionForm submit="Send" run={() => send(target, `resend${queryOf({ partition, offset })}`, {})}>
      <p>
        A copy of the message at offset {offset} is written to the end of partition {partition}, with the same key,
        value and headers. Consumers receive it as a new message.
      </p>
      {originOf(record) && (
        <Notice tone="warning">
          This is a dead letter, and its copy stays in the dead-letter topic. To run the job of a share group again, use
          Retry job instead.
        </Notice>
      )}
      {transaction && transaction.outcome !== 'committed' && (
        <Notice tone="warning">The original is not known to be committed, but all consumers receive the copy.</Notice>
      )}
    </ActionForm>
  );
}

function editable(content: Content | null): NewContent | null {
  if (content?.decoded === undefined) return content;
  const { format, json = '' } = content.decoded;
  if (format.includes(', schema ')) return { kind: 'schema', text: indentedJson(json) };
  const kind = kinds[format];
  return kind ? { kind, text: plainText(content) } : content;
}

/** The form for a new message, which may start from an existing one. */
export function Produce({ record, ...target }: Target & { readonly record?: RecordView }): VNode {
  const [edited, setEdited] = useState<Partial<Record<'key' | 'value', NewContent | null>>>({});
  const [headers, setHeaders] = useState<readonly Header[]>(record?.headers ?? []);
  // A part that is not edited keeps its bytes. A key with a newer schema id would be a different key.
  const original = { key: record?.key ?? null, value: record ? record.value : ({ kind: 'text', text: '' } as const) };
  const { key, value } = {
    ...(record ? { key: editable(record.key), value: editable(record.value) } : original),
    ...edited,
  };
  const run = (form: FormData): Promise<string> =>
    send(target, 'records', { ...numbersIn(form, 'partition'), ...original, ...edited, headers });
  return (
    <ActionForm submit="Send" run={run}>
      <ContentInput
        title="Key"
        nothing="No key"
        rows={1}
        content={key}
        onChange={(key) => setEdited({ ...edited, key })}
      />
      <ContentInput
        title="Value"
        nothing="Tombstone"
        rows={8}
        content={value}
        onChange={(value) => setEdited({ ...edited, value })}
      />
      {headers.map((header, i) => (
        <HeaderInput header={header} onChange={(...changed) => setHeaders(headers.toSpliced(i, 1, ...changed))} />
      ))}
      <div class="input-row">
        <Field label="Partition">
          <input name="partition" type="number" min="0" placeholder="Chosen by the key" />
        </Field>
        <button type="button" onClick={() => setHeaders([...headers, ['', { kind: 'text', text: '' }]])}>
          Add header
        </button>
      </div>
    </ActionForm>
  );
}

interface ContentInputProps {
  readonly title: string;
  /** The name of null. */
  readonly nothing: string;
  readonly rows: number;
  readonly content: NewContent | null;
  onChange(content: NewContent | null): void;
}

function ContentInput({ title, nothing, rows, content, onChange }: ContentInputProps): VNode {
  const { kind = 'text', text = '' } = content ?? {};
  return (
    <div class="content-input">
      <Field label={title} hint={kind === 'schema' && 'JSON, which is encoded with the latest schema of the topic.'}>
        <textarea
          rows={rows}
          spellcheck={false}
          value={text}
          onInput={(event) => onChange({ kind, text: event.currentTarget.value })}
        />
      </Field>
      <select
        aria-label={`${title} format`}
        value={content?.kind ?? ''}
        onChange={({ currentTarget: { value } }) => onChange(value ? { kind: value as WrittenFormat, text } : null)}
      >
        <Options of={{ '': nothing, ...titlesOf(writtenFormats) }} />
      </select>
    </div>
  );
}

function HeaderInput({
  header: [name, content],
  onChange,
}: {
  readonly header: Header;
  onChange(...headers: Header[]): void;
}): VNode {
  const { kind = 'text', text = '' } = content ?? {};
  return (
    <div class="input-row">
      <Field label="Header name">
        <input value={name} onInput={(event) => onChange([event.currentTarget.value, content])} />
      </Field>
      <Field label={kind === 'text' ? 'Header value' : 'Header value, hexadecimal'}>
        <input value={text} onInput={(event) => onChange([name, { kind, text: event.currentTarget.value }])} />
      </Field>
      <button type="button" onClick={() => onChange()}>
        Remove
      </button>
    </div>
  );
}
