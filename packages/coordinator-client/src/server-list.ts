import { type Address, formatAddress, type Random } from '@naru/runtime';
import { CoordinatorError } from './session.ts';

/** Parses `host:port` or `[v6 address]:port`. Throws `CoordinatorError` `connection-loss` with the invalid text. */
export function parseAddress(text: string): Address {
  const match = /^(?:\[([^\]]+)\]|([^:\s]+)):(\d{1,5})$/.exec(text.trim());
  const port = Number(match?.[3]);
  if (match === null || port > 65_535) {
    throw new CoordinatorError('connection-loss', `'${text}' is not an address: it must be host:port`);
  }
  return { host: match[1] ?? match[2] ?? '', port };
}

/**
 * Maximum number of consecutive leader hints to follow. Two nodes that each name the other as the leader must not keep
 * a client in a loop.
 */
const hintsInRowMax = 3;

interface Leader {
  /** 0 if unknown. */
  readonly id: number;
  readonly address: Address;
}

/**
 * Chooses the next server to try: the leader that a node named, or otherwise the known servers in turn. The first
 * server is random, which spreads clients over the servers. An unreachable leader is reported to the other servers,
 * which then relay the session (row 71).
 */
export class ServerList {
  readonly #configured: readonly Address[];
  #servers: readonly Address[];
  #position: number;
  #triedInRound = 0;
  #hint: Address | undefined;
  #hintsInRow = 0;
  #leader: Leader | undefined;
  #unreachableLeaderId = 0;
  /** The leader that has just failed. Trying it again in the same round could cost another timeout. */
  #skipped: Address | undefined;
  #isReconnecting = false;

  constructor(servers: readonly string[], random: Random) {
    if (servers.length === 0) throw new CoordinatorError('connection-loss', 'no coordinator address is given');
    this.#configured = servers.map(parseAddress);
    this.#servers = this.#configured;
    this.#position = random.nextInt(servers.length);
  }

  get all(): readonly Address[] {
    return this.#servers;
  }

  /** The leader that has been unreachable since the last success, or 0 if there is none. */
  get unreachableLeaderId(): number {
    return this.#unreachableLeaderId;
  }

  /** The next server is the leader whose connection has just broken. */
  get isReconnecting(): boolean {
    return this.#isReconnecting;
  }

  /**
   * Tries the current members first. The other configured servers remain as a last resort, because they may be the
   * addresses under which this client can reach the members.
   */
  follow(addresses: readonly string[]): void {
    const members = addresses.filter(isAddress).map(parseAddress);
    const others = this.#configured.filter((server) => !members.some((member) => isSame(member, server)));
    this.#servers = [...members, ...others];
    if (members.length > 0 && others.length > 0) this.#position = 0;
  }

  next(): Address {
    this.#isReconnecting = false;
    const hint = this.#hint;
    this.#hint = undefined;
    if (hint !== undefined) return hint;
    const server = this.#servers[this.#position % this.#servers.length] as Address;
    this.#position = (this.#position + 1) % this.#servers.length;
    this.#triedInRound += 1;
    if (!isSame(server, this.#skipped)) return server;
    this.#skipped = undefined;
    return this.next();
  }

  /** The server did not respond. */
  failed(server: Address): void {
    if (this.#leader === undefined || !isSame(server, this.#leader.address)) return;
    this.#unreachableLeaderId = this.#leader.id;
    this.#skipped = server;
    if (isSame(server, this.#hint)) this.#hint = undefined;
  }

  /** The session's connection has broken. The leader is tried first. */
  connectionLost(): void {
    if (this.#hint !== undefined) return;
    this.#hint = this.#leader?.address;
    this.#isReconnecting = this.#hint !== undefined;
  }

  /**
   * Records the leader that another node named. Returns false if the hint is ignored after too many unsuccessful hints.
   */
  suggest(leaderAddress: string, leaderId = 0): boolean {
    if (leaderAddress === '' || this.#hintsInRow >= hintsInRowMax) return false;
    this.#hintsInRow += 1;
    this.#hint = parseAddress(leaderAddress);
    this.#leader = { id: leaderId, address: this.#hint };
    return true;
  }

  /** A new leader is tried next, whatever the earlier attempts have shown. */
  elected(leaderAddress: string, leaderId: number): void {
    const address = parseAddress(leaderAddress);
    this.succeeded({ id: leaderId, address });
    this.#hint = address;
    this.#isReconnecting = false;
  }

  /** Returns true once after every server has been tried. The caller then pauses. */
  roundCompleted(): boolean {
    if (this.#hint !== undefined || this.#triedInRound < this.#servers.length) return false;
    this.#triedInRound = 0;
    this.#hintsInRow = 0;
    return true;
  }

  /** The last tried server accepted the session. The next round starts with clean counters. */
  succeeded(leader: Leader): void {
    this.#triedInRound = 0;
    this.#hintsInRow = 0;
    this.#leader = leader;
    this.#hint = undefined;
    this.#unreachableLeaderId = 0;
    this.#skipped = undefined;
  }
}

export function isAddress(text: string): boolean {
  try {
    return parseAddress(text).port > 0;
  } catch {
    return false;
  }
}

function isSame(left: Address, right: Address | undefined): boolean {
  return right !== undefined && formatAddress(left) === formatAddress(right);
}
