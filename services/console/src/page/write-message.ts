import type { NewRecord, WrittenRecord } from '../api-types.ts';
import { changeForm, field } from './change-form.ts';
import { h } from './dom.ts';

/** Writes a message to a topic. */
export function writeMessageForm(topic: string): HTMLElement | null {
  return changeForm({
    title: 'Write a message',
    path: `topics/${encodeURIComponent(topic)}/records`,
    fields: [
      field('Key', h('input', { name: 'key', placeholder: 'none' })),
      field('Value', h('textarea', { name: 'value', rows: 5 })),
      field('Headers', h('textarea', { name: 'headers', rows: 2, placeholder: 'name: value, one per line' })),
      h('label', { class: 'check' }, h('input', { type: 'checkbox', name: 'tombstone' }), ' Tombstone: null as value'),
    ],
    body: recordIn,
    done: ({ partition, offset }: WrittenRecord) => `Written to partition ${partition} at offset ${offset}.`,
  });
}

function recordIn(form: FormData): NewRecord {
  const text = (name: string): string => String(form.get(name) ?? '');
  const headers = text('headers')
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => {
      const [name = '', ...value] = line.split(':');
      return [name.trim(), { kind: 'text', text: value.join(':').trim() }] as const;
    });
  return {
    key: text('key') === '' ? null : { kind: 'text', text: text('key') },
    value: form.has('tombstone') ? null : { kind: 'text', text: text('value').replaceAll('\r\n', '\n') },
    headers,
  };
}
