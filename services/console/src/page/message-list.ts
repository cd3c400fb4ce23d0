import type { Content, RecordView, WrittenRecord } from '../api-types.ts';
import { get, post, queryOf, RejectedError } from './api.ts';
import { isWritable, report } from './change-form.ts';
import { preview, sizeOf, wholeText } from './content-text.ts';
import { h, render } from './dom.ts';
import { exactTimeText, numberText } from './format.ts';
import { visible } from './visible-text.ts';

/** Shows messages as expandable rows. */
export function messageList(topic: string, records: readonly RecordView[]): HTMLElement {
  return h(
    'div',
    { class: 'messages' },
    h(
      'div',
      { class: 'titles', 'aria-hidden': 'true' },
      ...['Time', 'Partition', 'Offset', 'Key', 'Value'].map((title) => h('span', {}, title)),
    ),
    h('ol', { 'aria-label': 'Messages' }, ...records.map((record) => message(topic, record))),
  );
}

function message(topic: string, record: RecordView): HTMLElement {
  const { partition, offset, timestampMs, key, value, error } = record;
  const whole = h('div', { class: 'whole', 'data-own': true });
  return h(
    'li',
    { key: `${partition}/${offset}` },
    h(
      'details',
      { ontoggle: (event) => open(event.target as HTMLDetailsElement, topic, record) },
      h(
        'summary',
        {},
        h('time', {}, exactTimeText(timestampMs)),
        h('span', { class: 'number', 'aria-label': `partition ${partition}` }, numberText(partition)),
        h('span', { class: 'number', 'aria-label': `offset ${offset}` }, numberText(offset)),
        preview(key, 'no key'),
        error === undefined ? preview(value, 'null (tombstone)') : h('span', { class: 'bad' }, `unreadable: ${error}`),
      ),
      whole,
    ),
  );
}

/** The details of a message are rendered when it is expanded. */
function open(details: HTMLDetailsElement, topic: string, record: RecordView): void {
  const place = details.querySelector('.whole');
  if (details.open && place !== null && place.firstChild === null) showWhole(place, topic, record);
}

function showWhole(place: Element, topic: string, record: RecordView): void {
  const { key, value, headers } = record;
  const isCut = [key, value, ...headers.map(([, content]) => content)].some((content) => content?.isCut);
  const again = h(
    'button',
    { type: 'button', onclick: () => void resend(place, topic, record) },
    'Resend to this partition',
  );
  const all = h('button', { type: 'button', onclick: () => void load() }, 'Load the full message');
  render(
    place,
    part('Key', key, 'no key'),
    part('Value', value, 'null: in a compacted topic this deletes the key'),
    headers.length > 0 && h('h3', {}, 'Headers'),
    headers.length > 0 &&
      h(
        'dl',
        {},
        ...headers.map(([name, content]) =>
          h('div', {}, h('dt', { class: 'user' }, ...visible(name)), h('dd', {}, wholeText(content, 'null'))),
        ),
      ),
    h('p', { class: 'controls' }, isCut && all, isWritable && again, h('span', { class: 'result', role: 'status' })),
  );
  async function load(): Promise<void> {
    const { partition, offset } = record;
    try {
      const path = `topics/${encodeURIComponent(topic)}/record`;
      showWhole(place, topic, await get<RecordView>(path, { partition, offset }, new AbortController().signal));
    } catch (error) {
      const text = error instanceof RejectedError ? error.message : 'The broker is not responding.';
      place.append(h('p', { class: 'error', role: 'alert' }, text));
    }
  }
}

async function resend(place: Element, topic: string, { partition, offset }: RecordView): Promise<void> {
  const path = `topics/${encodeURIComponent(topic)}/resend${queryOf({ partition, offset })}`;
  await report(place.querySelector('.result') as Element, async () => {
    const written = await post<WrittenRecord>(path, {});
    return `Written to partition ${written.partition} at offset ${written.offset}.`;
  });
}

function part(title: string, content: Content | null, nothing: string): HTMLElement {
  const size = content === null || content.bytes === 0 ? null : h('small', {}, ` ${sizeOf(content)}`);
  return h('section', {}, h('h3', {}, title, size), wholeText(content, nothing));
}
