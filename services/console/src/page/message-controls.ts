import { h } from './dom.ts';

/** The user's selection, which is also stored in the parameters of the URL. */
export interface MessageChoice {
  from: string;
  /** An offset or a local time, depending on `from`. */
  at: string;
  /** Empty for all partitions. */
  partition: string;
  key: string;
  text: string;
  live: boolean;
}

const starts = [
  ['newest', 'Newest first'],
  ['oldest', 'From the beginning'],
  ['offset', 'From an offset'],
  ['time', 'From a time'],
] as const;

/** The maximum number of partitions in a drop-down list. With more, the user types the number. */
const listedMax = 200;

/** The form above the messages. Changes apply immediately, except for text fields, which apply on Enter. */
export function messageControls(choice: MessageChoice, partitions: number, onChange: () => void): HTMLElement {
  const at = h('input', { value: choice.at, 'aria-label': 'Offset or time', onchange: set('at') }) as HTMLInputElement;
  const fitPlace = (): void => {
    at.hidden = choice.from !== 'offset' && choice.from !== 'time';
    at.type = choice.from === 'time' ? 'datetime-local' : 'number';
    at.min = '0';
    at.step = '1';
  };
  fitPlace();
  const from = select('Start', starts, choice.from, (value) => {
    choice.from = value;
    choice.at = '';
    at.value = '';
    fitPlace();
    if (at.hidden) onChange();
    else at.focus();
  });
  const live = h('input', {
    type: 'checkbox',
    checked: choice.live,
    onchange: (event) => {
      choice.live = (event.target as HTMLInputElement).checked;
      onChange();
    },
  });
  return h(
    'form',
    { class: 'controls', role: 'search', onsubmit: submit },
    from,
    at,
    partitionInput(choice, partitions, onChange),
    h('input', {
      type: 'search',
      value: choice.text,
      placeholder: 'Contains',
      'aria-label': 'Text in key, value or headers',
      onchange: set('text'),
    }),
    h('input', {
      value: choice.key,
      placeholder: 'Key begins with',
      'aria-label': 'Beginning of the key',
      onchange: set('key'),
    }),
    h('label', {}, live, ' Live'),
    h('button', { type: 'submit' }, 'Read'),
  );
  function set(name: 'at' | 'key' | 'text'): (event: Event) => void {
    return (event) => {
      choice[name] = (event.target as HTMLInputElement).value;
      onChange();
    };
  }
  function submit(event: Event): void {
    event.preventDefault();
    onChange();
  }
}

function partitionInput(choice: MessageChoice, partitions: number, onChange: () => void): HTMLElement {
  const changed = (value: string): void => {
    choice.partition = value;
    onChange();
  };
  if (partitions > listedMax) {
    const properties = {
      type: 'number',
      min: 0,
      max: partitions - 1,
      placeholder: 'Partition',
      'aria-label': 'Partition',
    };
    return h('input', {
      ...properties,
      value: choice.partition,
      onchange: (event) => changed((event.target as HTMLInputElement).value),
    });
  }
  const each = Array.from({ length: partitions }, (_, i) => [String(i), `Partition ${i}`] as const);
  return select('Partition', [['', 'All partitions'], ...each], choice.partition, changed);
}

function select(
  label: string,
  options: readonly (readonly [value: string, text: string])[],
  chosen: string,
  onChoice: (value: string) => void,
): HTMLElement {
  return h(
    'select',
    { 'aria-label': label, onchange: (event) => onChoice((event.target as HTMLSelectElement).value) },
    ...options.map(([value, text]) => h('option', { value, selected: value === chosen }, text)),
  );
}
