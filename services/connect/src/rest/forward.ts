import { type IncomingMessage, request as plainRequest } from 'node:http';
import { request as encryptedRequest } from 'node:https';
import { buffer } from 'node:stream/consumers';
import type { HttpRequest, HttpResponse } from '@naru/http';
import type { TlsSettings } from '@naru/runtime';
import { contextOptions } from '@naru/runtime/node';
import { NotLeaderError } from '../storage/state-log.ts';

/** Distinguishes the status 409 of a worker that is not the leader from that for an existing connector. */
export const notLeaderHeader = 'x-connect-not-leader';

/**
 * Repeats a request at the leader with the credentials of the caller, so that workers need none of their own. Throws
 * `NotLeaderError` if it should be repeated.
 */
export async function forward(
  leaderUrl: string,
  { method, path, query, headers: { authorization }, signal }: HttpRequest,
  body: unknown,
  tls: TlsSettings | undefined,
): Promise<HttpResponse> {
  const options = {
    ...(tls && contextOptions(tls)),
    ...(tls?.checksName === false && { checkServerIdentity: () => undefined }),
    method,
    path: `${path}?${new URLSearchParams([['forward', 'false'], ...query])}`,
    headers: { 'content-type': 'application/json', ...(authorization && { authorization }) },
    agent: false,
    signal,
  };
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const send = leaderUrl.startsWith('https:') ? encryptedRequest : plainRequest;
      send(leaderUrl, options, resolve).on('error', reject).end(JSON.stringify(body));
    });
    const bytes = await buffer(response);
    if (notLeaderHeader in response.headers) throw new Error('that address belongs to another worker');
    const kept = Object.entries(response.headers).filter(([name]) => /^(content-type|location|www-auth.*)$/.test(name));
    const headers = Object.fromEntries(kept) as Record<string, string>;
    return { status: response.statusCode as number, headers, body: bytes };
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    const fix = "check its 'listeners' and 'rest.advertised.host.name'";
    throw new NotLeaderError(`The leader ${leaderUrl} cannot be reached (${message || code}): ${fix}`);
  }
}
