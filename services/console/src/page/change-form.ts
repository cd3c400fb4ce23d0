import { post } from './api.ts';
import { h, render } from './dom.ts';

/** Whether this broker lets its console change anything. */
export const isWritable = 'writable' in document.body.dataset;

export interface ChangeForm {
  /** The title that describes and opens the form. */
  readonly title: string;
  readonly fields: readonly HTMLElement[];
  readonly path: string;
  readonly body: (form: FormData) => unknown;
  /** Returns the confirmation message. */
  readonly done: (response: never) => string;
}

/** Creates a form that changes the cluster. Returns null if the console is read-only. */
export function changeForm({ title, fields, path, body, done }: ChangeForm): HTMLElement | null {
  if (!isWritable) return null;
  const send = async (event: Event): Promise<void> => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    // Look the element up, because an update of the page keeps the existing form.
    await report(form.querySelector('.result') as Element, async () =>
      done((await post(path, body(new FormData(form)))) as never),
    );
  };
  return h(
    'details',
    { class: 'change' },
    h('summary', {}, title),
    h(
      'form',
      { onsubmit: (event) => void send(event) },
      ...fields,
      h('button', { type: 'submit' }, title),
      h('p', { role: 'status', class: 'result', 'data-own': true }),
    ),
  );
}

/** Shows the outcome of an attempted change. */
export async function report(place: Element, attempt: () => Promise<string>): Promise<void> {
  render(place, 'Sending …');
  place.className = 'result';
  try {
    render(place, await attempt());
  } catch (error) {
    place.className = 'result error';
    render(place, error instanceof Error ? error.message : String(error));
  }
}

/** A label with its input. */
export function field(label: string, input: HTMLElement): HTMLElement {
  return h('label', {}, h('span', {}, label), input);
}
