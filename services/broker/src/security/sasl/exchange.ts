/** A mechanism's result for one client message. */
export type Step =
  | { readonly kind: 'challenge'; readonly token: Uint8Array }
  | {
      readonly kind: 'authenticated';
      readonly user: string;
      readonly token: Uint8Array;
      /** How long the client's credential remains valid. Undefined if it does not expire. */
      readonly validMs?: number | undefined;
    }
  /** `reason` is for the log. All clients receive the same text, which does not reveal whether the user exists. */
  | Refusal;

export interface Refusal {
  readonly kind: 'refused';
  readonly reason: string;
  /** A challenge that the mechanism sends first. The error follows when the client has responded. */
  readonly challenge?: Uint8Array;
}

/** The broker's side of one SASL exchange. */
export interface Exchange {
  respond(token: Uint8Array): Step | Promise<Step>;
}

/** Starts an exchange of one SASL mechanism. */
export type Mechanism = () => Exchange;

export function refused(reason: string): Refusal {
  return { kind: 'refused', reason };
}
