import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type Format, keyFormats, valueFormats } from '../../api/records.ts';
import type { Parameters } from '../api.ts';
import { setQuery, useQuery } from '../router.ts';
import { Field, Options } from '../ui/index.ts';

const formatTitles: Readonly<Record<Format, string>> = {
  auto: 'Auto',
  text: 'Text',
  json: 'JSON',
  binary: 'Hexadecimal',
  int: 'Integer',
  long: 'Long',
  float: 'Float',
  double: 'Double',
  uuid: 'UUID',
  schema: 'Schema registry',
  protobuf: 'Protobuf without schema',
  'time-window': 'Time window',
  'session-window': 'Session window',
  'window-store': 'Window changelog',
};

export function titlesOf(formats: readonly Format[]): Record<string, string> {
  return Object.fromEntries(formats.map((format) => [format, formatTitles[format]]));
}

const starts = { newest: 'Newest', oldest: 'From the beginning', offset: 'From an offset', time: 'From a time' };
const defaults = { from: 'newest', keyFormat: 'auto', valueFormat: 'auto', show: 'all' };

/** Converts the parameters of the URL to those of a request. A live view starts with the newest messages. */
export function parametersOf(query: ReturnType<typeof useQuery>): Parameters {
  const { from, at = '', live, show, partition, key, text, where, keyFormat, valueFormat } = query;
  const start = { from, offset: from === 'offset' && at, time: from === 'time' && (new Date(at).getTime() || 0) };
  return {
    ...(!live && start),
    partition,
    key,
    text,
    where,
    keyFormat,
    valueFormat,
    uncommitted: show !== 'committed',
  };
}

/** Lists apply immediately, and text fields on Enter. The URL holds the choices, so that it can be shared. */
export function MessageControls({ onSearch }: { onSearch(): void }): VNode {
  const query = useQuery();
  const [typed, setTyped] = useState<Record<string, string>>({});
  const apply = (changes: Parameters): void => {
    setQuery({ ...typed, ...changes });
    setTyped({});
  };
  const input = (name: string) => ({
    value: typed[name] ?? query[name] ?? '',
    spellcheck: false,
    autocapitalize: 'off' as const,
    onInput: (event: Event) => setTyped({ ...typed, [name]: (event.target as HTMLInputElement).value }),
  });
  const select = (label: string, name: keyof typeof defaults, titles: Record<string, string>, also = {}): VNode => (
    <Field label={label}>
      <select
        value={query[name] ?? defaults[name]}
        onChange={({ currentTarget: { value } }) => apply({ ...also, [name]: value !== defaults[name] && value })}
      >
        <Options of={titles} />
      </select>
    </Field>
  );
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    apply({});
    onSearch();
  };
  return (
    <form class="message-controls" aria-label="Messages" autocomplete="off" onSubmit={onSubmit}>
      <div>
        {select('Start', 'from', starts, { at: '', live: '' })}
        {query.from === 'offset' && (
          <Field label="Offset">
            <input type="number" min="0" {...input('at')} />
          </Field>
        )}
        {query.from === 'time' && (
          <Field label="Time">
            <input type="datetime-local" step="1" {...input('at')} />
          </Field>
        )}
        <Field label="Partition">
          <input type="number" min="0" placeholder="All" {...input('partition')} />
        </Field>
        {select('Key format', 'keyFormat', titlesOf(keyFormats))}
        {select('Value format', 'valueFormat', titlesOf(valueFormats))}
        {select('Transactions', 'show', { all: 'All', committed: 'Committed only' })}
      </div>
      <div class="message-filters">
        <Field label="Contains">
          <input type="search" placeholder="Any text" {...input('text')} />
        </Field>
        <Field label="Key begins with">
          <input {...input('key')} />
        </Field>
        <Field label="Field filter">
          <input placeholder='status = "paid" and total > 100' {...input('where')} />
        </Field>
        <button type="submit" class="primary">
          Search
        </button>
      </div>
    </form>
  );
}
