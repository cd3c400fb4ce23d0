import type { RecordPage, RecordView } from '../../api/records.ts';
import { get, type Parameters, RejectedError } from '../api.ts';
import { Store } from '../store.ts';

export interface Reading {
  readonly records: readonly RecordView[];
  /** The latest response. */
  readonly page?: RecordPage;
  readonly scanned: number;
  readonly scannedBytes: number;
  readonly undecoded: RecordPage['undecoded'];
  readonly isBusy: boolean;
  /** True if a live view could not keep up with the topic. */
  readonly hasSkipped?: boolean;
  readonly error?: string | undefined;
}

const pageSize = 50;
const liveMax = 200;
const retryMs = 2_000;
/** The pause between updates keeps the view of a busy topic readable, and its cost low. */
const livePauseMs = 1_000;

export const topicPath = (topic: string): string => `topics/${encodeURIComponent(topic)}`;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Yields the responses of a scan. The broker keeps no state between them, so a scan ends with its last request. */
export async function* pagesOf(
  topic: string,
  parameters: () => Parameters,
  signal: AbortSignal,
  from = '',
): AsyncGenerator<RecordPage> {
  for (let after: string | null = from; after !== null; ) {
    const page: RecordPage = await get(
      `${topicPath(topic)}/records`,
      { ...parameters(), after, progress: true },
      signal,
    );
    yield page;
    if (page.next === after) await pause(retryMs);
    after = page.next;
  }
}

/** Loads the messages of a topic, page by page or live. */
export class MessageReader {
  readonly state = new Store<Reading>({ records: [], scanned: 0, scannedBytes: 0, undecoded: null, isBusy: true });
  readonly #topic: string;
  readonly #parameters: Parameters;
  #running = new AbortController();

  constructor(topic: string, parameters: Parameters) {
    this.#topic = topic;
    this.#parameters = parameters;
  }

  /** Reads until the list has another page of messages. */
  more(): Promise<void> {
    const { records, page: last } = this.state.value;
    const missing = (): number => records.length + pageSize - this.state.value.records.length;
    const parameters = (): Parameters => ({ ...this.#parameters, limit: missing() });
    return this.#run(async (signal) => {
      for await (const page of pagesOf(this.#topic, parameters, signal, last?.next ?? '')) {
        this.#add(page, [...this.state.value.records, ...page.records]);
        if (missing() <= 0) return;
      }
    });
  }

  /** Adds new messages at the top until it is stopped. */
  follow(): Promise<void> {
    return this.#run(async (signal) => {
      for (; !signal.aborted; await pause(this.state.value.error ? retryMs : livePauseMs)) {
        if (document.hidden) continue;
        await this.#poll(signal).catch((error: Error) => {
          if (signal.aborted || (error instanceof RejectedError && error.status < 429)) throw error;
          this.#set({ error: error.message });
        });
      }
    });
  }

  stop(): void {
    this.#running.abort();
    this.#set({ isBusy: false });
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const { records, page: last } = this.state.value;
    const path = topicPath(this.#topic);
    // The cursor lacks the partitions that had no leader.
    if (last?.offline.length === 0) {
      const page = await get<RecordPage>(
        `${path}/tail`,
        { ...this.#parameters, after: last.tail, limit: liveMax },
        signal,
      );
      if (page.isPartial) this.#set({ hasSkipped: true });
      this.#add(page, [...page.records.toReversed(), ...records].slice(0, liveMax));
      const hasUndecided = records.some(({ transaction }) => ['open', 'pending'].includes(transaction?.outcome ?? ''));
      if (!hasUndecided || JSON.stringify(page.openTransactions) === JSON.stringify(last.openTransactions)) return;
    }
    const limit = Math.max(pageSize, this.state.value.records.length);
    const page = await get<RecordPage>(`${path}/records`, { ...this.#parameters, limit, progress: true }, signal);
    this.#add(page, page.records);
  }

  async #run(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    this.#running.abort();
    this.#running = new AbortController();
    const { signal } = this.#running;
    this.#set({ isBusy: true, error: undefined });
    const error = await work(signal).then(
      () => undefined,
      (failure: Error) => failure.message,
    );
    if (!signal.aborted) this.#set({ isBusy: false, error });
  }

  #add(page: RecordPage, records: readonly RecordView[]): void {
    const { scanned, scannedBytes, undecoded } = this.state.value;
    this.#set({
      page,
      records,
      scanned: scanned + page.scanned,
      scannedBytes: scannedBytes + page.scannedBytes,
      undecoded: undecoded ? { ...undecoded, count: undecoded.count + (page.undecoded?.count ?? 0) } : page.undecoded,
      error: undefined,
    });
  }

  #set(changes: Partial<Reading>): void {
    this.state.set({ ...this.state.value, ...changes });
  }
}
