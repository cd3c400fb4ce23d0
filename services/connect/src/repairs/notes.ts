import type { Clock } from '@naru/runtime';
import type { SourceFields } from '../api/record.ts';
import { type RepairRequest, repairCommand } from '../api/repairs.ts';
import type { Warning } from '../api/warnings.ts';
import type { OffsetStore, StoredOffset } from '../offsets/store.ts';
import { type GapChanges, GapList } from './gap-list.ts';
import { fieldsIn, isTexts } from './stored-json.ts';

export interface StoredWarning extends Warning {
  readonly sinceMs: number;
  /** Whether an operator has accepted it. The status then leaves it out until its text changes. */
  readonly isDismissed: boolean;
  /** The number of gaps that it stands for. */
  readonly gaps: number;
}

export interface StoredRequest extends RepairRequest {
  /** Also keeps a task that accepts a request from deleting a later one for the same table. */
  readonly sinceMs: number;
}

/** Returns undefined unless the text is a warning. */
export function parseWarning(text: string): Warning | undefined {
  const fields = fieldsIn(text);
  const { id, message, steps = [], repair = [] } = fields;
  const stepTexts = Array.isArray(steps) && steps.flatMap((step) => [step?.kind, step?.text]);
  return [[id, message], stepTexts, repair].every(isTexts) ? (fields as unknown as Warning) : undefined;
}

/** Gaps with further ids share one warning. */
const warningsMax = 500;

/** All connectors share these entries, which say who uses a topic or a replication slot. */
const claimsOwner = '\tclaims';

export const topicResource = (topic: string): string => `topic ${topic}`;

const isTime = (value: unknown): value is number => typeof value === 'number' && new Date(value).getTime() >= 0;

/**
 * The warnings and the requests for repairs of one connector. They are stored beside its source offsets, because that
 * is the only durable state of a standalone worker, and because they must outlast the statuses of its tasks.
 */
export class Notes {
  readonly #store: OffsetStore;
  readonly #connector: string;
  readonly #owner: string;
  readonly #clock: Clock;

  constructor(store: OffsetStore, connector: string, clock: Clock) {
    this.#store = store;
    this.#connector = connector;
    // The name of a connector has no control characters, so no connector receives these entries as its offsets.
    this.#owner = `${connector}\tnotes`;
    this.#clock = clock;
  }

  async read(): Promise<{ warnings: StoredWarning[]; requests: StoredRequest[] }> {
    const entries = await this.#store.read(this.#owner);
    const warnings = entries.flatMap(({ partition: { warning: id }, offset }) => {
      if (typeof id !== 'string') return [];
      const { text, sinceMs, isDismissed, gaps } = offset ?? {};
      const warning = parseWarning(String(text)) ?? this.#damaged(id);
      const state = { sinceMs: isTime(sinceMs) ? sinceMs : 0, isDismissed: isDismissed === true };
      return { ...warning, id, ...state, gaps: typeof gaps === 'number' && !state.isDismissed ? gaps : 0 };
    });
    // A request under another key could not be deleted, and would cause a repair at every start.
    const requests = entries.flatMap(({ key, partition: { table, sinceMs }, offset }) =>
      typeof table === 'string' && isTime(sinceMs) && key === this.#entry({ table, sinceMs }, null).key
        ? { table, sinceMs, isOfAll: offset?.isOfAll === true }
        : [],
    );
    return { warnings, requests };
  }

  /** Stores a warning, or ends it if it is null. Returns whether that has changed anything. */
  async setWarning(id: string, warning: Warning | null): Promise<boolean> {
    const old = await this.#warning(id);
    const text = warning && JSON.stringify(warning);
    if ((old?.text ?? null) === text) return false;
    const offset = text === null ? null : { text, sinceMs: old?.sinceMs ?? this.#clock.wallMs(), isDismissed: false };
    await this.#store.write([this.#entry({ warning: id }, offset)]);
    return true;
  }

  /** Adds gaps to a warning, and removes those that have ended. Only a new place ends a dismissal. */
  async changeGaps(given: string, changes: GapChanges): Promise<void> {
    const entries = (await this.#store.read(this.#owner)).filter(({ partition }) => 'warning' in partition);
    const find = (id: string) => entries.find(({ partition }) => partition.warning === id)?.offset;
    const id = find(given) || entries.length < warningsMax || changes.added.length === 0 ? given : 'gap:other';
    const old = find(id);
    const list = new GapList(old?.list, old?.isDismissed === true);
    const [before, isShown] = [String(list), list.count > 0];
    list.apply(id === given ? changes : { ...changes, isCleared: false });
    if (String(list) === before) return;
    const dismissal = { kind: 'command', text: repairCommand(this.#connector, ['--dismiss', id]) };
    const steps = changes.steps ?? parseWarning(String(old?.text))?.steps?.slice(0, -1) ?? [];
    const offset = {
      text: JSON.stringify({ id, message: list.message, steps: [...steps, dismissal] }),
      sinceMs: (isShown && old?.sinceMs) || this.#clock.wallMs(),
      isDismissed: list.count === 0,
      gaps: list.count,
      list: String(list),
    };
    await this.#store.write([this.#entry({ warning: id }, list.isEmpty ? null : offset)]);
  }

  /** Stores the number of partitions to which the connector writes a topic. Returns whether it has raised `ifGrown`. */
  async setPartitions(topic: string, count: number, ifGrown: Warning): Promise<boolean> {
    const old = (await this.#store.read(this.#owner)).find(({ partition }) => partition.topic === topic)?.offset?.count;
    const isRaised = typeof old === 'number' && old < count && (await this.setWarning(ifGrown.id, ifGrown));
    const claim = this.#claim(topicResource(topic));
    if (old !== count || !(await this.#store.read(claimsOwner)).some(({ key }) => key === claim.key))
      await this.#store.write([this.#entry({ topic }, { count }), claim]);
    return isRaised;
  }

  /** Returns whether the connector has begun with readable keys, as one does that has not written anything yet. */
  async adoptReadableKeys(hasOffsets: boolean): Promise<boolean> {
    const entries = await this.#store.read(this.#owner);
    if (entries.some(({ partition }) => partition.form === 'keys')) return true;
    if (hasOffsets || entries.some(({ partition }) => 'topic' in partition)) return false;
    await this.#store.write([this.#entry({ form: 'keys' }, { isReadable: true })]);
    return true;
  }

  /** Returns the other connectors that have claimed a resource. With `isTaken`, this one replaces them. */
  async otherOwners(resource: string, isTaken: boolean): Promise<string[]> {
    const own = this.#claim(resource);
    const claims = (await this.#store.read(claimsOwner)).filter(({ partition }) => partition.resource === resource);
    const others = claims.filter(({ key }) => key !== own.key);
    if (isTaken && (others.length > 0 || claims.length === 0))
      await this.#store.write([own, ...others.map((claim) => ({ ...claim, offset: null }))]);
    return others.map(({ partition }) => String(partition.connector));
  }

  /** Returns whether the warning exists. */
  async dismiss(id: string): Promise<boolean> {
    const old = await this.#warning(id);
    if (old) await this.#store.write([this.#entry({ warning: id }, { ...old, isDismissed: true })]);
    return Boolean(old);
  }

  request(tables: readonly string[], isOfAll: boolean): Promise<void> {
    const sinceMs = this.#clock.wallMs();
    return this.#store.write(tables.map((table) => this.#entry({ table, sinceMs }, { isOfAll })));
  }

  deleteRequests(requests: readonly StoredRequest[]): Promise<void> {
    return this.#store.write(requests.map(({ table, sinceMs }) => this.#entry({ table, sinceMs }, null)));
  }

  async reset(): Promise<void> {
    const entries = await this.#store.read(this.#owner);
    if (entries.length > 0) await this.#store.write(entries.map((entry) => ({ ...entry, offset: null })));
  }

  async #warning(id: string): Promise<SourceFields | null | undefined> {
    return (await this.#store.read(this.#owner)).find(({ partition }) => partition.warning === id)?.offset;
  }

  #damaged(id: string): Warning {
    const text = repairCommand(this.#connector, ['--dismiss', id]);
    return { id, message: `the stored text of the warning ${id} is damaged`, steps: [{ kind: 'command', text }] };
  }

  #claim(resource: string): StoredOffset {
    const partition = { resource, connector: this.#connector };
    return { key: JSON.stringify([claimsOwner, partition]), partition, offset: { isClaimed: true } };
  }

  #entry(partition: SourceFields, offset: SourceFields | null): StoredOffset {
    return { key: JSON.stringify([this.#owner, partition]), partition, offset };
  }
}
