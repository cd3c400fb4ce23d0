import { readFileSync } from 'node:fs';
import { isSecret, tokenIn } from './credentials.ts';

/** Replaces a text that may name a topic. */
export const withheld = "the details need the token of 'metrics.token.file'";

export function hasMetricsToken(file: string | undefined, authorization: string | undefined): boolean {
  if (file === undefined || authorization === undefined) return false;
  try {
    return isSecret(tokenIn(authorization), readFileSync(file, 'utf8').trim());
  } catch {
    return false;
  }
}
