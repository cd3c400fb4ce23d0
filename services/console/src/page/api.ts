import type { SessionState } from '../api-types.ts';
import { Store } from './store.ts';

/** The broker rejected the request. The message gives the reason. */
export class RejectedError extends Error {
  override readonly name = 'RejectedError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export type Parameters = Readonly<Record<string, string | number | boolean | undefined>>;

/** Undefined until the broker has described the session. */
export const session = new Store<(SessionState & { readonly hasEnded?: boolean }) | undefined>(undefined);

const readTimeoutMs = 20_000;
const changeTimeoutMs = 90_000;

/** Sends a GET request to the broker that serves this page. The path is relative to `/console/api/`. */
export function get<Result>(path: string, parameters: Parameters = {}, signal?: AbortSignal): Promise<Result> {
  const timeout = AbortSignal.timeout(readTimeoutMs);
  return send(`${path}${queryOf(parameters)}`, { signal: signal ? AbortSignal.any([signal, timeout]) : timeout });
}

export function post<Result>(path: string, body: unknown, method = 'POST'): Promise<Result> {
  const headers = { 'content-type': 'application/json', 'x-csrf-token': session.value?.user?.csrfToken ?? '' };
  return send(path, { method, headers, body: JSON.stringify(body), signal: AbortSignal.timeout(changeTimeoutMs) });
}

async function send<Result>(path: string, request: RequestInit): Promise<Result> {
  const sender = session.value;
  const response = await fetch(`/console/api/${path}`, request).catch((cause: unknown) => {
    const outcome = request.method === undefined ? '' : ' It may have received the request.';
    throw new Error(`The broker is not responding.${outcome}`, { cause });
  });
  if (response.ok) return (await response.json()) as Result;
  if (response.status === 401 && sender?.user && sender.methods.length > 0 && sender === session.value) {
    session.set({ ...sender, user: null, hasEnded: true });
  }
  throw new RejectedError(response.status, (await response.text()).trim());
}

/** Omits empty parameters. */
export function queryOf(parameters: Parameters): string {
  const given = Object.entries(parameters).filter(
    ([, value]) => value !== undefined && value !== '' && value !== false,
  );
  const text = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return text === '' ? '' : `?${text}`;
}
