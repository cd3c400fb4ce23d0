// Each admin call declares what it does with `validateOnly`. There is no default, because a wrong one either makes an
// unwanted change or rejects a valid call.

export interface DeclaredCall {
  /** The name of the call in error and log messages. */
  readonly name: string;
  readonly acceptsValidateOnly: boolean;
  /** The options of the call besides those of all calls, so that misspelled ones are refused. */
  readonly options: readonly string[];
}

/** A call that never changes anything. */
export function reads(name: string, ...options: string[]): DeclaredCall {
  return { name, acceptsValidateOnly: true, options };
}

/** A change that handles `validateOnly`. */
export function validates(name: string, ...options: string[]): DeclaredCall {
  return { name, acceptsValidateOnly: true, options };
}

/** A change whose request has no such flag, so that the brokers would apply it. */
export function applies(name: string, ...options: string[]): DeclaredCall {
  return { name, acceptsValidateOnly: false, options };
}
