/** An accepted connection that holds a file descriptor. */
export interface Occupant {
  /** True if closing the connection interrupts nothing. */
  isIdle(): boolean;
  close(): void;
}

/**
 * Counts a new connection and returns the function to call when the connection has closed. If no descriptor is
 * available, closes the connection and returns undefined.
 */
export type AdmitConnection = (newcomer: Occupant) => (() => void) | undefined;

/** The number of connections that are examined for one new connection. The next search continues after them. */
const examinedMax = 256;
/**
 * The number of connections that each port accepts even if other ports have exhausted the share. Coordinators must be
 * able to reach each other regardless of how many clients they have.
 */
const connectionsPerPortMin = 8;

/**
 * The descriptors for the accepted connections of one or more ports. When the descriptors are exhausted, a new
 * connection replaces an idle connection, so that idle connections cannot lock out active clients.
 */
export class ConnectionShare {
  readonly #max: () => number;
  readonly #onShortage: () => void;
  /** Ordered from oldest to newest. Each value is the function that stops counting the connection. */
  readonly #occupants = new Map<Occupant, () => void>();

  /** `onShortage` is called for each connection that is rejected or replaced. */
  constructor(max: () => number, onShortage: () => void) {
    this.#max = max;
    this.#onShortage = onShortage;
  }

  get count(): number {
    return this.#occupants.size;
  }

  /** Returns the admission function for an additional port. */
  addPort(): AdmitConnection {
    let ofPort = 0;
    return (newcomer) => {
      if (this.count >= this.#max() && ofPort >= connectionsPerPortMin) {
        this.#onShortage();
        if (!this.#closeIdle()) {
          newcomer.close();
          return undefined;
        }
      }
      const release = (): void => {
        if (this.#occupants.delete(newcomer)) ofPort--;
      };
      ofPort++;
      this.#occupants.set(newcomer, release);
      return release;
    };
  }

  #closeIdle(): boolean {
    let left = Math.min(examinedMax, this.count);
    for (const [occupant, release] of this.#occupants) {
      if (left-- === 0) break;
      if (occupant.isIdle()) {
        release();
        occupant.close();
        return true;
      }
      this.#occupants.delete(occupant);
      this.#occupants.set(occupant, release);
    }
    return false;
  }
}
