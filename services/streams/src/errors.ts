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
    super(`${operator}: ${cause instanceof Error ? cause.message : String(cause)}${place}`, { cause });
    this.operator = operator;
  }
}

identifyErrors('streams', { TopologyError, ProcessingError });
