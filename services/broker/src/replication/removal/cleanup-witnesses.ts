import { peerMethods, type replication } from '@naru/rpc';
import { backoffMs, groupBy } from '@naru/runtime';
import type { LogConfig } from '../../log/log-config.ts';
import { hostsOf, isLocalhost } from '../../metadata/hosts.ts';
import type { BrokerImage, MetadataImage } from '../../metadata/metadata-image.ts';
import type { CheckedClock } from '../checked-clock.ts';
import type { CleanupTerms } from '../core/cleanup-terms.ts';
import type { PeerChannels } from '../peer-channels.ts';

/** The host of this broker, and the name at which other brokers reach it. */
export interface OwnHost {
  readonly id: string;
  readonly name: string;
}

export interface CleanupWitnessesOptions {
  readonly brokerId: number;
  readonly host: OwnHost;
  readonly clock: CheckedClock;
  readonly image: () => MetadataImage;
  readonly peers: Pick<PeerChannels, 'call'>;
  readonly coordinators: {
    readonly addresses: () => readonly string[];
    readonly ask: (address: string, timeoutMs: number) => Promise<Statement>;
  };
  /** The settings that topics inherit on this broker. */
  readonly defaults: () => LogConfig;
}

/** The response of a node. */
interface Statement {
  readonly hostId: string;
  readonly wallMs: number;
  /** Only brokers have defaults. */
  readonly terms?: CleanupTerms;
  /** Set by a coordinator that votes: its id, and the number of voters. */
  readonly voter?: { readonly id: number; readonly count: number } | undefined;
}

interface Witness extends Omit<Statement, 'wallMs'> {
  /** Its wall time minus the monotonic time of this broker. */
  readonly offsetMs: number;
}

/** Two witnesses outvote one wrong clock. More are asked, because some may not respond. */
const wantedCount = 2;
const askedMax = 4;
export const witnessTimeoutMs = 1_000;
/** The decisions about many logs share one round of requests. */
const validMs = 1_000;
/** A later response would make the time look early. */
const responseMsMax = 10 * witnessTimeoutMs;
/** Offsets that differ by less are considered unchanged. */
const jitterMs = 1_000;

export function termsOf(config: LogConfig): CleanupTerms {
  const { 'cleanup.policy': cleanupPolicy, 'retention.ms': retentionMs, 'retention.bytes': retentionBytes } = config;
  return { cleanupPolicy, retentionMs, retentionBytes, isRetentionUnset: config.isRetentionUnset };
}

/**
 * Collects the clocks and the defaults of other hosts: from one broker on each, and from the coordinators if these are
 * too few. Only in a cluster on a single host do its nodes witness each other.
 */
export class CleanupWitnesses {
  readonly clock: CheckedClock;
  readonly #options: CleanupWitnessesOptions;
  /** The host from which each coordinator has last responded, by address. */
  readonly #coordinatorHosts = new Map<string, string>();
  #defaults: readonly CleanupTerms[] = [];
  /** The addresses of the coordinators when they last provided a witness, or showed that there is none. */
  #answeredAt: string | undefined;
  #mayRegister = false;
  #startAttempts = 0;
  /** How many brokers the last round has asked, and the registrations from which it chose them. */
  #asked: { readonly count: number; readonly among: MetadataImage['brokers'] } | undefined;
  #roundsCount = 0;
  #validUntilMs = Number.NEGATIVE_INFINITY;
  #round: Promise<void> | undefined;

  constructor(options: CleanupWitnessesOptions) {
    this.#options = options;
    this.clock = options.clock;
  }

  /** Serves `DescribeCleanup`. A corrected time would count the votes of the other hosts twice. */
  describe(): replication.DescribeCleanupResponse {
    const { cleanupPolicy, ...limits } = termsOf(this.#options.defaults());
    const wallMs = Math.floor(this.clock.host.wallMs());
    return { hostId: this.#options.host.id, wallMs, cleanupPolicy: [...cleanupPolicy], ...limits };
  }

  /** The defaults of the witnesses that responded last. Refreshes them for the next call. */
  defaults(): readonly CleanupTerms[] {
    void this.refresh();
    return this.#defaults;
  }

  /**
   * The time by which producers, transactional ids and offsets expire, or 0 if it is unknown. It never passes the clock
   * of the host, which has stamped the producers that were recovered before the first comparison.
   */
  agreedMs(): number {
    void this.refresh();
    const ownMs = this.clock.host.wallMs();
    const isAlone = (): boolean => this.#options.image().brokers.size === 1 && this.isOneHost;
    return Math.min(ownMs, this.clock.confirmedMs() ?? (isAlone() ? ownMs : 0));
  }

  /** Silence does not prove this, so most coordinators must have responded from this host. */
  get isOneHost(): boolean {
    const { host, image, coordinators } = this.#options;
    const addresses = coordinators.addresses();
    const known = addresses.flatMap((address) => this.#coordinatorHosts.get(address) ?? []);
    const hosts = [...known, ...hostsOf(image().brokers).values()];
    return 2 * known.length > addresses.length && hosts.every((id) => id === host.id);
  }

  /**
   * Called before each registration, with every address at which a coordinator may run. Timestamps cannot wait for a
   * request, so the first registration does. Returns false if it has to wait longer.
   */
  async sessionOpened(addresses: readonly string[]): Promise<boolean> {
    this.#answeredAt = undefined;
    this.clock.onDoubt = () => void this.refresh();
    const round = this.#refreshNow();
    if (this.#mayRegister) return true;
    await round;
    this.#mayRegister = this.clock.confirmedMs() !== undefined || (await this.#askAll(addresses));
    return this.#mayRegister;
  }

  /** A session shows that most voters run. So one of them is a witness, or else most of them are on this host. */
  async #askAll(addresses: readonly string[]): Promise<boolean> {
    const timeoutMs = backoffMs(this.#startAttempts++, witnessTimeoutMs, responseMsMax);
    const responses = (await Promise.all(addresses.map((each) => this.#askCoordinator(each, timeoutMs)))).flat();
    if (this.#compareClocks(responses.filter(({ hostId }) => hostId !== this.#options.host.id))) return true;
    const voters = responses.flatMap(({ voter }) => voter ?? []);
    return voters.some(({ count }) => 2 * new Set(voters.map(({ id }) => id)).size > count);
  }

  /** Asks brokers as soon as they register, because they may be gone when their defaults are needed. */
  metadataChanged(): void {
    const { brokers } = this.#options.image();
    if (this.#defaults.length >= wantedCount) return;
    if (brokers !== this.#asked?.among) void this.#refreshNow();
    else if (this.#defaults.length < this.#asked.count) void this.refresh();
  }

  #refreshNow(): Promise<void> | undefined {
    this.#validUntilMs = Number.NEGATIVE_INFINITY;
    return this.refresh();
  }

  refresh(): Promise<void> | undefined {
    if (this.clock.monotonicMs() < this.#validUntilMs) return undefined;
    this.#round ??= this.#ask().finally(() => {
      this.#round = undefined;
      this.#validUntilMs = this.clock.monotonicMs() + validMs;
      this.metadataChanged();
    });
    return this.#round;
  }

  async #ask(): Promise<void> {
    this.#roundsCount++;
    const asked = this.#brokersToAsk();
    this.#asked = { count: asked.length, among: this.#options.image().brokers };
    const brokers = (await Promise.all(asked.map((broker) => this.#askBroker(broker)))).flat();
    if (this.#independent(brokers).length >= wantedCount || this.#isSettled(brokers)) this.#compareClocks(brokers);
    else await this.#compareWithCoordinators(brokers);
    const witnesses = this.#hasMostBrokers ? brokers : this.#independent(brokers);
    if (witnesses.length > 0) this.#defaults = witnesses.flatMap(({ terms }) => terms ?? []);
  }

  /** While all clocks match the last comparison, the coordinators could tell nothing new. */
  #isSettled(brokers: readonly Witness[]): boolean {
    const offsetsMs = [this.clock.hostOffsetMs, ...brokers.map(({ offsetMs }) => offsetMs)];
    const haveAnswered = this.#answeredAt === this.#options.coordinators.addresses().join();
    return haveAnswered && offsetsMs.every((offsetMs) => this.clock.distanceMs(offsetMs) < jitterMs);
  }

  async #compareWithCoordinators(brokers: readonly Witness[]): Promise<void> {
    const { host, coordinators } = this.#options;
    const addresses = coordinators.addresses();
    const responses = (await Promise.all(addresses.map((each) => this.#askCoordinator(each)))).flat();
    // Unless this broker has a loopback address, the brokers that are absent may be on other hosts.
    const witnesses = [...brokers, ...responses.filter(({ hostId }) => hostId !== host.id || isLocalhost(host.name))];
    this.#answeredAt = this.#compareClocks(witnesses) || this.isOneHost ? addresses.join() : undefined;
  }

  /** Returns whether there was a witness among the nodes. */
  #compareClocks(nodes: readonly Witness[]): boolean {
    const witnesses = this.#independent(nodes);
    this.clock.compare(witnesses.map(({ offsetMs }) => offsetMs));
    return witnesses.length > 0;
  }

  /** One node of each other host. */
  #independent(nodes: readonly Witness[]): readonly Witness[] {
    if (this.isOneHost) return nodes;
    const byHost = new Map(nodes.map((node) => [node.hostId, node]));
    byHost.delete(this.#options.host.id);
    return [...byHost.values()];
  }

  /** Coordinators have no defaults, so brokers that all run on one host have to confirm each other's. */
  get #hasMostBrokers(): boolean {
    const { brokers, directories, absences } = this.#options.image();
    const known = [...directories.keys()].filter((id) => !absences.get(id)?.unregistered);
    return new Set(hostsOf(brokers).values()).size === 1 && 2 * brokers.size > known.length;
  }

  /** One broker of each other host, in turns. If there is none, one of each other rack, or else any others. */
  #brokersToAsk(): readonly BrokerImage[] {
    const { image, brokerId, host } = this.#options;
    const { brokers } = image();
    const others = [...brokers.values()].filter(({ id }) => id !== brokerId);
    const apartBy = <Place>(placeOf: (broker: BrokerImage) => Place, own: Place): BrokerImage[] =>
      [...groupBy(others, placeOf)].flatMap(([place, members]) =>
        place === own ? [] : (members[this.#roundsCount % members.length] as BrokerImage),
      );
    const choices = [
      apartBy(({ id }) => hostsOf(brokers).get(id), host.id),
      apartBy(({ rack }) => rack, brokers.get(brokerId)?.rack),
    ];
    return (choices.find(({ length }) => length > 0) ?? others).slice(0, askedMax);
  }

  #askBroker({ id }: BrokerImage): Promise<Witness[]> {
    return this.#hear(async () => {
      const response = await this.#options.peers.call(id, peerMethods.describeCleanup, {}, witnessTimeoutMs);
      const { hostId = '', wallMs, ...terms } = response;
      return { hostId, wallMs, terms };
    });
  }

  async #askCoordinator(address: string, timeoutMs = witnessTimeoutMs): Promise<Witness[]> {
    const heard = await this.#hear(() => this.#options.coordinators.ask(address, timeoutMs));
    for (const { hostId } of heard) this.#coordinatorHosts.set(address, hostId);
    return heard;
  }

  /** The result is empty without a response, and after a pause of this process, which makes the time look early. */
  async #hear(request: () => Promise<Statement>): Promise<Witness[]> {
    const sentMs = this.clock.monotonicMs();
    const statement = await request().catch(() => undefined);
    const nowMs = this.clock.monotonicMs();
    if (statement === undefined || nowMs - sentMs > responseMsMax) return [];
    const { wallMs, ...rest } = statement;
    return [{ ...rest, offsetMs: wallMs - nowMs }];
  }
}
