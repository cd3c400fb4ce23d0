// The messages between an instance and its worker threads.
import * as client from '@naru/client';
import type { Settings } from '../application/settings.ts';
import * as assignmentErrors from '../assignment/errors.ts';
import * as topologyErrors from '../errors.ts';
import * as storageErrors from '../stores/engine/errors.ts';
import type { SharedStateDirectory } from '../stores/engine/state-directory.ts';
import type { RestoreProgress, ThreadStatus } from '../worker/thread-context.ts';
import type { StreamThread } from './stream-thread.ts';

export interface ThreadStart {
  /** The URL of the module with the topology. */
  readonly module: string;
  readonly settings: Settings;
  readonly thread: number;
  readonly directory: SharedStateDirectory;
  /** From `Lifetime.share`. A message would reach the thread only after it has started more records. */
  readonly closing: Int32Array;
}

export interface Call {
  readonly id: number;
  readonly method: keyof StreamThread;
  readonly argv: readonly unknown[];
}

export type ThreadMessage =
  | { readonly kind: 'result'; readonly id: number; readonly result: unknown }
  | { readonly kind: 'error'; readonly id: number; readonly error: PackedError }
  | { readonly kind: 'status'; readonly status: ThreadStatus }
  | { readonly kind: 'restore'; readonly progress: RestoreProgress }
  | {
      readonly kind: 'log';
      readonly level: keyof client.ClientLogger;
      readonly fields: object;
      readonly err: PackedError | undefined;
      readonly message: string;
    };

/** A structured clone of an error loses its class and its fields. */
export interface PackedError {
  readonly fields: { readonly name: string; readonly message: string; readonly stack: string | undefined };
  readonly cause: PackedError | undefined;
}

const causesMax = 8;

export function packError(thrown: unknown, depth = 0): PackedError {
  const error = thrown instanceof Error ? thrown : new Error(topologyErrors.messageOf(thrown));
  const plain = Object.entries(error).filter(([, value]) => !['object', 'function', 'symbol'].includes(typeof value));
  const { name, message, stack, cause } = error;
  return {
    fields: { ...Object.fromEntries(plain), name, message, stack },
    cause: cause === undefined || depth === causesMax ? undefined : packError(cause, depth + 1),
  };
}

/** Restores the classes of SDK and Streams errors. */
export function unpackError({ fields: { message, stack, ...fields }, cause }: PackedError): Error {
  const error = Object.assign(new Error(message, cause && { cause: unpackError(cause) }), fields, { stack });
  const classes: Readonly<Record<string, unknown>> = {
    ...client,
    ...assignmentErrors,
    ...topologyErrors,
    ...storageErrors,
  };
  const known = classes[fields.name];
  return typeof known === 'function' && known.prototype instanceof Error
    ? Object.setPrototypeOf(error, known.prototype)
    : error;
}
