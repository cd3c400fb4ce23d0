import { HttpError, type HttpRequest, type Method, type RestUser } from '@naru/http';
import { readSubject, readVersion } from './input.ts';
import type { Scope } from './records.ts';
import type { State } from './state.ts';

/** A request together with the state on which it runs. */
export class Call {
  readonly state: State;
  readonly user: RestUser;
  readonly body: unknown;
  readonly params: HttpRequest['params'];
  readonly query: URLSearchParams;

  constructor(state: State, { user, params, query }: HttpRequest, body: unknown) {
    this.state = state;
    this.user = user;
    this.body = body;
    this.params = params;
    this.query = query;
  }

  get subject(): string {
    return readSubject(this.params.subject);
  }

  get scope(): Scope {
    return this.params.subject === undefined ? undefined : this.subject;
  }

  get version(): number {
    return readVersion(this.params.version);
  }

  /** Whether the response includes what is soft-deleted. */
  get deleted(): boolean {
    return this.flag('deleted') || this.flag('deletedOnly');
  }

  get normalize(): boolean {
    return this.flag('normalize') || this.state.effectiveConfig(this.scope).normalize === true;
  }

  flag(name: string): boolean {
    return this.query.get(name)?.toLowerCase() === 'true';
  }

  page<T>(items: readonly T[]): T[] {
    const [offset, limit] = [Number(this.query.get('offset') || 0), Number(this.query.get('limit') || -1)];
    if (!Number.isInteger(offset) || offset < 0 || !Number.isInteger(limit)) {
      throw new HttpError(400, "The parameters 'offset' and 'limit' must be whole numbers");
    }
    return items.slice(offset, limit > 0 ? offset + limit : undefined);
  }
}

/** Handlers by method and path. A last segment with a question mark is optional. A string is sent without quotes. */
export type Endpoints<Result> = Readonly<Record<`${Method} /${string}`, (call: Call) => Result>>;
