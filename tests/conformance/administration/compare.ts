import { differences } from './differences.ts';
import type { Exchange, Transcripts } from './session.ts';

export interface Comparison {
  /** The number of requests whose responses were compared. */
  readonly requests: number;
  /** Each text names a mismatch, and in its second line the request. */
  readonly unlisted: readonly string[];
}

/** The fields that identify an item of a list. Clients look results up by them, so the order is not compared. */
const identifiers =
  'resourceType resourceName patternType name topicName topic groupId memberId user key transactionalId entity entityType partitionIndex partitionId principal operation permissionType mechanism brokerId'.split(
    ' ',
  );

/** The files of the two clusters have different addresses, directories and roles. */
const ofLayout =
  /configs\[((advertised.)?listeners|listener.security.protocol.map|log.dirs|process.roles|controller.(quorum.voters|listener.names))\].(value|synonyms|configSource):/;

type Struct = Readonly<Record<string, unknown>>;

function isStruct(value: unknown): value is Struct {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(textOf).sort()}]`;
  if (isStruct(value)) return `{${value.errorCode ?? Object.values(value).map(textOf)}}`;
  return value === '' ? "''" : String(value === undefined ? 'absent' : value);
}

function byIdentity(items: readonly Struct[]): Struct {
  const found: Record<string, Struct> = {};
  for (const item of items.toSorted((a, b) => textOf(a).localeCompare(textOf(b)))) {
    const parts = identifiers.filter((name) => name in item).map((name) => textOf(item[name]));
    let key = String(!item.name && item.topicId !== 'no id' && item.topicId ? item.topicId : parts);
    while (`[${key}]` in found) key += '+';
    found[`[${key}]`] = item;
  }
  return found;
}

/** Returns lines of the form `PATH: NARU instead of KAFKA`. Below different error codes, nothing else is compared. */
function mismatches(path: string, naru: unknown, kafka: unknown): string[] {
  // The default of Naru's own tag is not sent, and a recording may lack the field.
  if (path === 'Metadata.isIsolated' && naru === false && kafka === undefined) return [];
  // The first replica is the preferred leader.
  if (/\.(replicaNodes|replicas)$/.test(path)) return mismatches(`${path} in order`, String(naru), String(kafka));
  if (Array.isArray(naru) && Array.isArray(kafka) && [...naru, ...kafka].every(isStruct)) {
    if (path.endsWith('.synonyms')) return mismatches(path, naru.map(textOf).join(), kafka.map(textOf).join());
    return mismatches(path, byIdentity(naru), byIdentity(kafka));
  }
  if (isStruct(naru) && isStruct(kafka) && naru.errorCode === kafka.errorCode) {
    return Object.keys({ ...kafka, ...naru }).flatMap((key) =>
      mismatches(key.startsWith('[') ? path + key : `${path}.${key}`, naru[key], kafka[key]),
    );
  }
  return textOf(naru) === textOf(kafka) ? [] : [`${path}: ${textOf(naru)} instead of ${textOf(kafka)}`];
}

/** Whether only one of the clusters has made a change, after which their responses cannot be compared. */
function diverges({ api, request }: Exchange, mismatch: string): boolean {
  const isRead = /Describe|List|Fetch|Find|Metadata|Elect|^Heartbeat/.test(api) || (request as Struct).validateOnly;
  return !isRead && mismatch.includes('{NONE}');
}

export function compare(ofNaru: Transcripts, ofKafka: Transcripts): Comparison {
  const result = { requests: 0, unlisted: [] as string[] };
  for (const [id, exchanges] of Object.entries(ofKafka)) {
    for (const [step, expected] of exchanges.entries()) {
      const { api, version, user, request, response } = expected;
      const sent = `${user} v${version} ${expected.isConcurrent ? 'concurrently ' : ''}${JSON.stringify(request)}`;
      let isDiverged = false;
      for (const mismatch of mismatches(api, ofNaru[id]?.[step]?.response, response)) {
        if (ofLayout.test(mismatch)) continue;
        const listed = differences.find(
          (one) =>
            one.mismatches?.some((pattern) => pattern.test(mismatch)) &&
            one.sent?.test(sent) !== false &&
            one.received?.test(JSON.stringify(response)) !== false &&
            one.after?.test(JSON.stringify(exchanges.slice(0, step))) !== false,
        );
        if (listed === undefined) result.unlisted.push(`${mismatch}\n  sequence ${id}, step ${step}: ${sent}`);
        isDiverged ||= listed?.diverges ?? diverges(expected, mismatch);
      }
      result.requests++;
      if (isDiverged) break;
    }
  }
  return result;
}
