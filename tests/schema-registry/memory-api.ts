import { type HttpRequest, unrestrictedUser } from '@naru/http';
import { commands, queries } from '../../services/schema-registry/src/server/api.ts';
import { Call } from '../../services/schema-registry/src/server/call.ts';
import { State } from '../../services/schema-registry/src/server/state.ts';

/** The registry's endpoints without HTTP and brokers, for tests with many schemas. A rejected request throws. */
export class MemoryApi {
  readonly #state = new State('BACKWARD');

  /** `parameters` has those of the path and of the query, such as `subject=a&normalize=true`. */
  call(endpoint: keyof typeof queries, parameters: string, body?: unknown): Record<string, unknown> {
    const query = new URLSearchParams(parameters);
    const call = new Call(
      this.#state,
      { user: unrestrictedUser('test'), params: Object.fromEntries(query), query } as HttpRequest,
      body,
    );
    const { records = [], result } = commands[endpoint]?.(call) ?? { result: queries[endpoint]!(call) };
    for (const { key, value } of records) this.apply(key, value);
    return JSON.parse(JSON.stringify(result));
  }

  register(subject: string, schema: object): Record<string, unknown> {
    return this.call('POST /subjects/:subject/versions', `subject=${subject}`, schema);
  }

  lookup(subject: string, schema: object): Record<string, unknown> {
    return this.call('POST /subjects/:subject', `subject=${subject}`, schema);
  }

  isCompatible(subject: string, schema: object): unknown {
    return this.call('POST /compatibility/subjects/:subject/versions/:version?', `subject=${subject}`, schema)
      .is_compatible;
  }

  /** Adds a version as another registry or an earlier release has left it in the topic. */
  store(subject: string, version: number, schema: object): void {
    this.apply({ keytype: 'SCHEMA', subject, version }, { id: this.#state.lastId + 1, ...schema });
  }

  apply(key: object, value: object | null): void {
    this.#state.apply(JSON.stringify(key), JSON.stringify(value));
  }
}
