/** The broker rejected the request. The message gives the reason. */
export class RejectedError extends Error {
  override readonly name = 'RejectedError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

const requestTimeoutMs = 15_000;

export type Parameters = Readonly<Record<string, string | number | boolean | undefined>>;

/** Sends a GET request to the broker that serves this page. */
export function get<Result>(path: string, parameters: Parameters, signal: AbortSignal): Promise<Result> {
  return ask(`${path}${queryOf(parameters)}`, {
    signal: AbortSignal.any([signal, AbortSignal.timeout(requestTimeoutMs)]),
  });
}

export function post<Result>(path: string, body: unknown): Promise<Result> {
  const headers = { 'content-type': 'application/json' };
  return ask(path, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(requestTimeoutMs),
  });
}

async function ask<Result>(path: string, request: RequestInit): Promise<Result> {
  const response = await fetch(path.startsWith('/') ? path : `/console/api/${path}`, request);
  if (response.ok) return (await response.json()) as Result;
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
