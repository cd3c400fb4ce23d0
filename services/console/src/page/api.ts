/** The broker rejected the request. The message gives the reason. */
export class RefusedError extends Error {
  override readonly name = 'RefusedError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

const answerMs = 15_000;

export type Parameters = Readonly<Record<string, string | number | boolean | undefined>>;

/** Sends a GET request to the broker that serves this page. */
export function get<Answer>(path: string, parameters: Parameters, signal: AbortSignal): Promise<Answer> {
  return ask(`${path}${queryOf(parameters)}`, { signal: AbortSignal.any([signal, AbortSignal.timeout(answerMs)]) });
}

export function post<Answer>(path: string, body: unknown): Promise<Answer> {
  const headers = { 'content-type': 'application/json' };
  return ask(path, { method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(answerMs) });
}

async function ask<Answer>(path: string, request: RequestInit): Promise<Answer> {
  const response = await fetch(path.startsWith('/') ? path : `/console/api/${path}`, request);
  if (response.ok) return (await response.json()) as Answer;
  throw new RefusedError(response.status, (await response.text()).trim());
}

/** Omits empty parameters. */
export function queryOf(parameters: Parameters): string {
  const given = Object.entries(parameters).filter(
    ([, value]) => value !== undefined && value !== '' && value !== false,
  );
  const text = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return text === '' ? '' : `?${text}`;
}
