import { RpcError } from '@naru/rpc';
import { NetworkError } from '@naru/runtime';

/**
 * Whether the connection failed rather than the request, so that a retry with the same or another broker may succeed.
 */
export function isNetworkFailure(error: unknown): boolean {
  if (error instanceof NetworkError) return true;
  return error instanceof RpcError && (error.code === 'unavailable' || error.code === 'cancelled');
}
