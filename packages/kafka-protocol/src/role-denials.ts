import { errorCodes } from './errors.ts';

const denialCodes: ReadonlySet<number> = new Set([
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.NOT_COORDINATOR,
  errorCodes.NOT_CONTROLLER,
]);

/** The sender refreshes its metadata after each denial, so this many do not come from outdated metadata. */
const denialsMin = 3;

/**
 * Detects a connection on which the broker keeps denying the roles that the metadata gives it, and serves nothing else.
 * Such a connection probably leads to another broker, which could not be asked for its id.
 */
export class RoleDenials {
  readonly #patienceMs: number;
  #count = 0;
  #sinceMs = 0;

  /** `patienceMs` covers the time that a broker normally needs to learn of a new role. */
  constructor(patienceMs: number) {
    this.#patienceMs = patienceMs;
  }

  /** Takes any response with an `errorCode`, or with lists of such results. Returns true if it is time to reconnect. */
  record(response: unknown, nowMs: number): boolean {
    const isDenial = deniesAll(response);
    if (isDenial === false) this.clear();
    if (!isDenial) return false;
    if (this.#count++ === 0) this.#sinceMs = nowMs;
    return this.#count >= denialsMin && nowMs - this.#sinceMs >= this.#patienceMs;
  }

  clear(): void {
    this.#count = 0;
  }
}

type Result = { readonly errorCode?: number } | undefined;

/** False if something has succeeded. Undefined if the response contains neither a success nor a denial. */
function deniesAll(response: unknown): boolean | undefined {
  const code = (response as Result)?.errorCode;
  if (code) return denialCodes.has(code) || undefined;
  let verdict = code === undefined ? undefined : false;
  for (const field of Object.values(response ?? {})) {
    if (!Array.isArray(field)) continue;
    for (const result of field as Result[]) {
      if (result?.errorCode === undefined) break;
      if (result.errorCode === errorCodes.NONE) return false;
      if (denialCodes.has(result.errorCode)) verdict = true;
    }
  }
  return verdict;
}
