import type { IncomingHttpHeaders } from 'node:http';
import type { HttpResponse } from './route-table.ts';

/** Creates a single-line JSON response. */
export function jsonResponse(value: unknown, status = 200): HttpResponse {
  return { status, headers: { 'content-type': 'application/json' }, body: `${JSON.stringify(value)}\n` };
}

/** Whether the client explicitly requests JSON. Tools such as curl accept any type and receive text. */
export function prefersJson({ accept = '' }: IncomingHttpHeaders): boolean {
  return /\bapplication\/json\b/i.test(accept);
}
