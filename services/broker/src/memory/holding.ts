import type { MemoryBudget } from './budget.ts';
import type { Client } from './owners.ts';
import type { StateKind } from './sizes.ts';

/** The memory of a session. It is counted from its admission, and its client is credited with what it releases. */
export class Holding {
  bytes = 0;
  readonly #budget: MemoryBudget;
  readonly #kind: StateKind;
  readonly #client: Client;
  readonly #resource: string;

  constructor(budget: MemoryBudget, kind: StateKind, client: Client, resource: string) {
    this.#budget = budget;
    this.#kind = kind;
    this.#client = client;
    this.#resource = resource;
  }

  /** Returns the reason why the size cannot grow. The size 0 ends the holding. */
  resize(bytes: number, isTakenOver = false): string | undefined {
    const addedBytes = bytes - this.bytes;
    if (addedBytes === 0) return undefined;
    const growth = { resource: this.#resource, isTakenOver, bytes: { [this.#kind]: addedBytes } };
    const reason = this.#budget.admit(this.#client, growth);
    if (reason === undefined) this.handOver(-addedBytes);
    return reason;
  }

  /** Another collection counts these bytes from now on. The client remains charged for them. */
  handOver(bytes: number): void {
    this.bytes -= bytes;
    this.#budget.heldBytes[this.#kind] -= bytes;
  }
}
