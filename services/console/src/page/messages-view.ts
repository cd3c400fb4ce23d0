import type { RecordPage, RecordView, TopicDetail } from '../api-types.ts';
import { get, type Parameters, queryOf, RejectedError } from './api.ts';
import { h, render } from './dom.ts';
import { numberText, plural } from './format.ts';
import { type MessageChoice, messageControls } from './message-controls.ts';
import { messageList } from './message-list.ts';
import { announce, type View } from './view.ts';
import { writeMessageForm } from './write-message.ts';

/** The maximum number of messages in a live view. */
const keptMax = 500;
const retryMs = 2_000;
/** The pause between updates, which keeps the view of a busy topic readable. */
const pauseMs = 500;

/** Shows the messages of a topic, page by page or live. */
export function messagesView(view: View, topic: string): void {
  void get<TopicDetail>(`topics/${encodeURIComponent(topic)}`, {}, view.signal).then(
    ({ total }) => new MessageBrowser(view, topic, total).start(),
    (error: Error) => {
      if (!view.signal.aborted) render(view.place, h('p', { class: 'error', role: 'alert' }, error.message));
    },
  );
}

class MessageBrowser {
  readonly #view: View;
  readonly #topic: string;
  readonly #path: string;
  readonly #choice: MessageChoice;
  readonly #result = h('div');
  #reading = new AbortController();
  #records: readonly RecordView[] = [];
  #scanned = 0;

  constructor(view: View, topic: string, partitions: number) {
    this.#view = view;
    this.#topic = topic;
    this.#path = `topics/${encodeURIComponent(topic)}`;
    this.#choice = choiceIn(view.url.searchParams);
    view.place.append(
      messageControls(this.#choice, partitions, () => this.start()),
      ...[writeMessageForm(topic)].filter((form) => form !== null),
      this.#result,
    );
  }

  start(): void {
    const { live, ...shown } = this.#choice;
    this.#view.replaceUrl(queryOf({ ...shown, from: shown.from === 'newest' ? '' : shown.from, live }));
    this.#records = [];
    this.#scanned = 0;
    void this.#read(undefined);
  }

  async #read(after: string | undefined): Promise<void> {
    this.#reading.abort();
    this.#reading = new AbortController();
    const signal = AbortSignal.any([this.#view.signal, this.#reading.signal]);
    this.#result.setAttribute('aria-busy', 'true');
    try {
      const page = await get<RecordPage>(`${this.#path}/records`, { ...this.#parameters(), after }, signal);
      this.#records = [...this.#records, ...page.records];
      this.#scanned += page.scanned;
      this.#show(page);
      announce(`${plural(this.#records.length, 'message')}`);
      if (this.#choice.live) await this.#follow(page.tail, signal);
    } catch (error) {
      if (!signal.aborted) this.#fail(error);
    } finally {
      this.#result.removeAttribute('aria-busy');
    }
  }

  /** Returns the request parameters. A live view starts with the newest messages. */
  #parameters(): Parameters {
    const { from, at, partition, key, text, live } = this.#choice;
    if (live) return { partition, key, text };
    return {
      from,
      partition,
      key,
      text,
      ...(from === 'offset' || from === 'time' ? { [from]: placeOf(from, at) } : {}),
    };
  }

  async #follow(tail: string, signal: AbortSignal): Promise<void> {
    let after = tail;
    const { key, text } = this.#choice;
    while (!signal.aborted) {
      try {
        const page = await get<RecordPage>(`${this.#path}/tail`, { after, key, text }, signal);
        after = page.tail;
        this.#scanned += page.scanned;
        this.#records = [...[...page.records].reverse(), ...this.#records].slice(0, keptMax);
        this.#show(page);
        await pause(pauseMs);
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof RejectedError && error.status < 500) throw error;
        this.#fail(error);
        await pause(retryMs);
      }
    }
  }

  #show(page: RecordPage): void {
    const { live } = this.#choice;
    const count = this.#records.length;
    const found =
      this.#choice.key !== '' || this.#choice.text !== '' ? ` found in ${numberText(this.#scanned)} scanned` : '';
    const next = live ? null : page.next;
    render(
      this.#result,
      page.offline.length > 0 &&
        h('p', { class: 'error' }, `Partitions skipped because they have no leader: ${page.offline.join(', ')}.`),
      h(
        'p',
        { class: 'quiet' },
        `${plural(count, 'message')}${found}${live ? '; new messages appear at the top' : ''}`,
      ),
      count === 0 ? h('p', { class: 'empty' }, this.#nothing(page)) : messageList(this.#topic, this.#records),
      next !== null &&
        h(
          'p',
          {},
          h(
            'button',
            { type: 'button', onclick: () => void this.#read(next) },
            page.isPartial ? 'Continue search' : 'Show more',
          ),
        ),
    );
  }

  #nothing({ isPartial }: RecordPage): string {
    if (this.#choice.live) return 'Waiting for messages …';
    if (isPartial) return 'Nothing found so far. The topic has more messages to search.';
    const isFiltered = this.#choice.key !== '' || this.#choice.text !== '';
    if (isFiltered) return 'No message matches.';
    return this.#choice.from === 'newest' || this.#choice.from === 'oldest'
      ? 'This topic has no messages.'
      : 'There are no messages at or after this position.';
  }

  #fail(error: unknown): void {
    const text = error instanceof RejectedError ? error.message : 'The broker is not responding.';
    const again = h('button', { type: 'button', onclick: () => this.start() }, 'Try again');
    render(this.#result, h('p', { class: 'error', role: 'alert' }, text, ' ', again));
  }
}

function choiceIn(parameters: URLSearchParams): MessageChoice {
  const text = (name: string): string => parameters.get(name) ?? '';
  return {
    from: text('from') || 'newest',
    at: text('at'),
    partition: text('partition'),
    key: text('key'),
    text: text('text'),
    live: text('live') === 'true',
  };
}

/** Returns an offset unchanged, and converts a local time to milliseconds. */
function placeOf(from: string, at: string): string | number {
  if (from === 'offset') return at === '' ? 0 : at;
  const time = new Date(at).getTime();
  return Number.isNaN(time) ? Date.now() - 3_600_000 : time;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
