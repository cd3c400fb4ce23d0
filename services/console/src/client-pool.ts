import { HttpError } from '@naru/http';
import type { BrokerView } from './broker-view.ts';
import { ClusterAccess } from './cluster-access.ts';
import type { ClientCredentials } from './security/console-security.ts';

const usersMax = 32;

/** Keeps one set of clients for each user and address, and limits their number. */
export class ClientPool {
  readonly #view: BrokerView;
  /** The least recently used first. */
  readonly #entries = new Map<string, { readonly access: ClusterAccess; requests: number }>();

  constructor(view: BrokerView) {
    this.#view = view;
  }

  /** Without credentials, the clients have the permissions of the broker. */
  async use<Result>(
    credentials: ClientCredentials | undefined,
    work: (access: ClusterAccess) => Result | Promise<Result>,
  ): Promise<Result> {
    const key = credentials?.password ?? '';
    const entry = this.#entries.get(key) ?? { access: this.#open(credentials), requests: 0 };
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    entry.requests++;
    try {
      return await work(entry.access);
    } finally {
      entry.requests--;
    }
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#entries.values(), ({ access }) => access.close()));
  }

  #open(credentials: ClientCredentials | undefined): ClusterAccess {
    if (this.#entries.size >= usersMax) {
      const idle = [...this.#entries].find(([, { requests }]) => requests === 0);
      if (idle === undefined)
        throw new HttpError(503, `this console is busy with ${usersMax} users: use another broker`);
      this.#entries.delete(idle[0]);
      idle[1].access.close().catch(() => {});
    }
    return new ClusterAccess(this.#view.runtime, this.#view.bootstrapServers, credentials);
  }
}
