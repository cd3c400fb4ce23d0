import { inspect } from 'node:util';
import { identifyErrors } from '@naru/runtime';

/** The topology is invalid. Thrown while the topology is declared or built. */
export class TopologyError extends Error {
  override readonly name = 'TopologyError';
}

/** An operator failed on a record, because an application function threw or a key or value could not be serialized. */
export class ProcessingError extends Error {
  override readonly name = 'ProcessingError';
  /** Name of the operator, as in `describe()`. */
  readonly operator: string;

  /** `source` is the input record, for a cause that does not identify it. */
  constructor(
    operator: string,
    cause: unknown,
    source?: { readonly topic: string; readonly partition: number; readonly offset: bigint },
  ) {
    const place = source === undefined ? '' : ` (input record ${source.topic}-${source.partition}@${source.offset})`;
    super(`${operator}: ${messageOf(cause)}${place}`, { cause });
    this.operator = operator;
  }
}

/** An application can throw any value, including one that `String` refuses. */
export function messageOf(thrown: unknown): string {
  try {
    return String(thrown instanceof Error ? thrown.message : thrown);
  } catch {
    return inspect(thrown);
  }
}

identifyErrors('streams', { TopologyError, ProcessingError });
