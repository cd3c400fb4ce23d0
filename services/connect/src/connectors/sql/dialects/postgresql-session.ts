import type { Socket } from 'node:net';
import type pg from 'pg';
import { formatSettings } from '../../postgres/client.ts';
import { answered, type Backend } from './silence.ts';

/**
 * Runs each statement in a transaction that makes its own settings. A pooler may give the server's session to another
 * client after any transaction, so nothing is left in it, and nothing is expected of it.
 */
export class StatelessSession {
  readonly #client: pg.Client;
  readonly #types: pg.CustomTypesConfig;
  readonly #timeoutMs: number;
  readonly #backend: Backend;
  #prelude = formatSettings.map((setting) => `SET LOCAL ${setting};`).join(' ');
  #isInTransaction = false;

  constructor(client: pg.Client, types: pg.CustomTypesConfig, timeoutMs: number, backend: Backend) {
    this.#backend = backend;
    this.#timeoutMs = timeoutMs;
    this.#client = client;
    this.#types = types;
  }

  /** Applies the time limit to a call of the client. */
  answered<T>(answer: Promise<T>): Promise<T> {
    return answered(this.#client.connection.stream as Socket, this.#timeoutMs, answer, this.#backend);
  }

  /** Adds a statement to the start of all later transactions. */
  beginWith(sql: string): void {
    this.#prelude += ` ${sql};`;
  }

  /** A transaction starts with a text that begins with `BEGIN`, and ends with exactly `COMMIT` or `ROLLBACK`. */
  async query(text: string, values: readonly unknown[] = []): Promise<pg.QueryArrayResult> {
    if (this.#isInTransaction) {
      this.#isInTransaction = text !== 'COMMIT' && text !== 'ROLLBACK';
      return this.#send(text, values);
    }
    if (text.startsWith('BEGIN')) {
      this.#isInTransaction = true;
      return this.#send(`${text}; ${this.#prelude}`);
    }
    // The statements of one message are a transaction, and cost one round trip. They can have no parameters, and the
    // server reads their backslashes before it has applied `standard_conforming_strings`. A change is sent alone,
    // because audit logs and event triggers record the whole message.
    if (values.length === 0 && /^\s*(?:SELECT|WITH)\b[^\\]*$/.test(text)) return this.#send(`${this.#prelude} ${text}`);
    try {
      await this.query('BEGIN');
      const result = await this.query(text, values);
      await this.query('COMMIT');
      return result;
    } finally {
      // If this fails, the connection is lost, which its next use reports.
      if (this.#isInTransaction) await this.query('ROLLBACK').catch(() => {});
    }
  }

  async #send(text: string, values: readonly unknown[] = []): Promise<pg.QueryArrayResult> {
    const results = await this.answered(
      this.#client.query({ text, values: [...values], rowMode: 'array', types: this.#types }),
    );
    return [results].flat().at(-1)!;
  }
}
