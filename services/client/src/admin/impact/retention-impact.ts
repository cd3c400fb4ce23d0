import { groupBy } from '@naru/runtime';
import type { Admin } from '../admin.ts';
import type { ConfigEntry } from '../admin-results.ts';
import { deletionImpact } from './group-impact.ts';
import { extentsOf, keyOf, lengthOf, offsetsAt, quickly, type Span, upTo } from './spans.ts';

export interface SettingsChange {
  /** Whether these are the topics' own settings, or the brokers' defaults, which begin with `log.`. */
  readonly of: 'topic' | 'broker';
  readonly set: Readonly<Record<string, unknown>>;
  readonly remove: readonly string[];
}

export interface RetentionImpact {
  /** A sentence for each topic that can lose records. */
  readonly topics: readonly string[];
  /** A sentence for each group that has not processed some of them. */
  readonly groups: readonly string[];
}

/** What a change lets the cleanup of a topic remove. A negative limit removes nothing. */
interface Cleanup {
  readonly ms: number;
  readonly bytes: number;
  readonly startsCompaction: boolean;
  /** The sizes of the replicas omit the remote segments. */
  readonly isTiered: boolean;
}

const names = ['retention.ms', 'retention.bytes', 'cleanup.policy'];
const topicsPerRequest = 500;
const unitsMs: Readonly<Record<string, number>> = { 'log.retention.hours': 3_600_000, 'log.retention.minutes': 60_000 };

/** Describes the existing records that the new settings no longer retain. Without `topics`, it checks all. */
export async function retentionImpact(
  admin: Admin,
  topics: readonly string[] | undefined,
  change: SettingsChange,
  nowMs: number,
): Promise<RetentionImpact> {
  if (!names.some((name) => isNamed(change, name))) return { topics: [], groups: [] };
  try {
    const cleanups = await cleanupsOf(
      admin,
      topics ?? (await admin.listTopics(quickly)).map(({ name }) => name),
      change,
    );
    const extents = await extentsOf(admin, [...cleanups.keys()]);
    const spans = await expiring(admin, extents.spans, cleanups, nowMs);
    const sentences = Array.from(
      groupBy(spans, ({ topic }) => topic),
      ([topic, own]) => `The new settings can delete ${upTo(lengthOf(own), 'record')} of ${topic}.`,
    );
    return { topics: [...extents.unknown, ...sentences], groups: await deletionImpact(admin, spans, { verb: 'can' }) };
  } catch {
    return { topics: ['Could not count the records that the new settings can delete.'], groups: [] };
  }
}

function keyIn({ of }: SettingsChange, name: string): string {
  return of === 'broker' ? `log.${name}` : name;
}

function isNamed(change: SettingsChange, name: string): boolean {
  return keyIn(change, name) in change.set || change.remove.includes(keyIn(change, name));
}

async function cleanupsOf(
  admin: Admin,
  topics: readonly string[],
  change: SettingsChange,
): Promise<Map<string, Cleanup>> {
  const cleanups = new Map<string, Cleanup>();
  for (let from = 0; from < topics.length; from += topicsPerRequest) {
    const resources = topics.slice(from, from + topicsPerRequest).map((name) => ({ type: 'topic' as const, name }));
    for (const { resource, entries } of await admin.describeConfigs(resources, quickly).orThrow()) {
      const [ms, bytes, policy] = names.map((name) => entries.find((entry) => entry.name === name));
      const [before, after] = [policy?.value ?? 'delete', newValueOf(policy, change) ?? policy?.value ?? 'delete'];
      const limitOf = (entry: ConfigEntry | undefined): number => {
        const value = newValueOf(entry, change) ?? (before.includes('delete') ? undefined : entry?.value);
        const [limit, present] = [after.includes('delete') ? Number(value ?? -1) : -1, Number(entry?.value)];
        // Any limit can delete more than the default, which keeps jobs and imported records.
        const isLooser = before.includes('delete') && entry?.source !== 'default' && present >= 0 && limit >= present;
        return isLooser ? -1 : limit;
      };
      const startsCompaction = after.includes('compact') && !before.includes('compact');
      const isTiered = entries.some(({ name, value }) => name === 'remote.storage.enable' && value === 'true');
      const cleanup = { ms: limitOf(ms), bytes: limitOf(bytes), startsCompaction, isTiered };
      if (cleanup.ms >= 0 || cleanup.bytes >= 0 || startsCompaction) cleanups.set(resource.name, cleanup);
    }
  }
  return cleanups;
}

/** Undefined if the change does not apply to this setting of the topic. */
function newValueOf(entry: ConfigEntry | undefined, change: SettingsChange): string | undefined {
  if (entry === undefined || !isNamed(change, entry.name)) return undefined;
  if (change.of === 'broker' && entry.source === 'dynamic-topic') return undefined;
  const given = change.set[keyIn(change, entry.name)];
  if (given !== undefined) return String(given);
  const isRemoved = (source: string): boolean => source.startsWith('dynamic') && source.endsWith(change.of);
  if (!isRemoved(entry.source)) return undefined;
  const inherited = entry.synonyms.find(({ source }) => source !== entry.source);
  const unitMs = unitsMs[inherited?.name ?? ''];
  return unitMs === undefined ? inherited?.value : String(Number(inherited?.value) * unitMs);
}

async function expiring(
  admin: Admin,
  all: readonly Span[],
  cleanups: ReadonlyMap<string, Cleanup>,
  nowMs: number,
): Promise<Span[]> {
  const hasSizeLimit = [...cleanups.values()].some(({ bytes }) => bytes >= 0);
  const sizes = hasSizeLimit ? await sizesOf(admin) : new Map<string, number>();
  const ageLimitOf = (span: Span): number | 'whole' => {
    const { ms, bytes, startsCompaction, isTiered } = cleanups.get(span.topic) as Cleanup;
    const sizeBytes = (isTiered ? undefined : sizes.get(keyOf(span))) ?? Number.POSITIVE_INFINITY;
    return startsCompaction || (bytes >= 0 && sizeBytes > bytes) ? 'whole' : ms;
  };
  const parts: Span[][] = [];
  for (const [ms, spans] of groupBy(all, ageLimitOf)) {
    if (ms === 'whole') parts.push(spans);
    else if (ms >= 0 && ms < nowMs) {
      const kept = await offsetsAt(admin, spans, { timestamp: Math.floor(nowMs - ms) });
      parts.push(spans.map((span, i) => ({ ...span, before: kept[i] ?? span.end })));
    }
  }
  return parts.flat().filter(({ first, before }) => before > first);
}

/** Empty without the permission to describe the cluster. */
async function sizesOf(admin: Admin): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  const directories = await admin.describeLogDirs(undefined, quickly).catch(() => undefined);
  for (const replica of [...(directories?.values() ?? [])].flat().flatMap(({ replicas }) => replicas)) {
    sizes.set(keyOf(replica), Math.max(sizes.get(keyOf(replica)) ?? 0, replica.sizeBytes));
  }
  return sizes;
}
