import { readFileSync } from 'node:fs';
import { isLoopback } from '@naru/config';
import { decodeText } from '@naru/runtime/text';
import { isSecret, tokenIn } from './credentials.ts';

/** Replaces a text that may name a topic. */
export const withheld = "the details need the token of 'metrics.token.file'";

/** Whether a client without a token may read the names of topics, groups, users and connectors. */
export function areNamesPublic(file: string | undefined, isSecured: boolean, clientHost: string): boolean {
  return file === undefined && (!isSecured || isLoopback(clientHost));
}

export function hasMetricsToken(file: string | undefined, authorization: string | undefined): boolean {
  if (file === undefined || authorization === undefined) return false;
  try {
    return isSecret(tokenIn(authorization), decodeText(readFileSync(file)).trim());
  } catch {
    return false;
  }
}
