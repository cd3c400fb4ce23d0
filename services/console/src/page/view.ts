import { RejectedError } from './api.ts';
import { h, render } from './dom.ts';
import { exactTimeText, timeText } from './format.ts';

const refreshMs = 5_000;

/** A page of the console while it is open. */
export interface View {
  /** The element into which the view renders. */
  readonly place: HTMLElement;
  readonly url: URL;
  /** Aborted when the user leaves the page. */
  readonly signal: AbortSignal;
  /** Changes the URL without opening another page. */
  replaceUrl(parameters: string): void;
}

export type OpenView = (view: View) => void;

export interface Repeated {
  /** Reloads immediately, for example because the user has changed the selection. */
  now(): void;
}

/**
 * Shows a response and refreshes it while the page is visible. If the broker does not respond, the last state remains
 * visible with its time.
 */
export function keepFresh<Result>(
  { place, signal }: Pick<View, 'place' | 'signal'>,
  ask: (signal: AbortSignal) => Promise<Result>,
  show: (response: Result) => void,
): Repeated {
  let timer: ReturnType<typeof setTimeout> | undefined;
  let asking = new AbortController();
  let shownMs: number | undefined;
  const run = async (): Promise<void> => {
    clearTimeout(timer);
    asking.abort();
    asking = new AbortController();
    const own = AbortSignal.any([signal, asking.signal]);
    try {
      const response = await ask(own);
      if (own.aborted) return;
      show(response);
      shownMs = Date.now();
      fresh(shownMs);
    } catch (error) {
      if (own.aborted) return;
      if (shownMs === undefined || error instanceof RejectedError) showError(place, error);
      if (!(error instanceof RejectedError)) stale(shownMs);
    }
    // Rendering the response may already have triggered a reload.
    if (!own.aborted) timer = setTimeout(() => void repeat(), refreshMs);
  };
  const repeat = async (): Promise<void> => {
    if (signal.aborted) return;
    // A hidden page sends no requests.
    if (document.visibilityState === 'visible') await run();
    else document.addEventListener('visibilitychange', () => void repeat(), { once: true, signal });
  };
  signal.addEventListener('abort', () => clearTimeout(timer));
  void run();
  return { now: () => void run() };
}

function showError(place: HTMLElement, error: unknown): void {
  const isRejected = error instanceof RejectedError;
  const text = isRejected ? error.message : 'The broker is not responding. This page retries every few seconds.';
  render(place, h('p', { class: 'error', role: 'alert' }, text));
}

function fresh(timeMs: number): void {
  const place = document.getElementById('freshness') as HTMLElement;
  place.className = '';
  render(place, `as of ${timeText(timeMs)}`);
}

function stale(timeMs: number | undefined): void {
  const place = document.getElementById('freshness') as HTMLElement;
  const since = timeMs === undefined ? '' : `; the state is as of ${timeText(timeMs)}`;
  if (place.className !== 'stale') announce(`The broker is not responding${since}`);
  place.className = 'stale';
  render(place, `no response${since}`);
}

/** Announces a message to screen readers. */
export function announce(text: string): void {
  const place = document.getElementById('announcement') as HTMLElement;
  // Setting the same text would announce it again.
  if (place.textContent !== text) place.textContent = text;
}

/** Shows a time in short form, with the exact time as its tooltip. */
export function timeOf(timeMs: number): HTMLElement {
  return h('time', { datetime: new Date(timeMs).toISOString(), title: exactTimeText(timeMs) }, timeText(timeMs));
}
