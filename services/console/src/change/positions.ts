import type { OffsetSpec } from '@naru/client';
import type { Span } from '@naru/client/internal';
import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import type { TopicImage } from '../broker-view.ts';
import type { Fields } from '../fields.ts';

export interface ResolvedPosition {
  readonly topic: string;
  readonly partition: number;
  readonly first: number;
  readonly end: number;
  readonly offset: number;
}

export function spanOf({ offset, ...position }: ResolvedPosition): Span {
  return { ...position, before: offset };
}

/** Resolves the `Position` in the field `name` for the partition in the field `partition`, or for all partitions. */
export async function resolvePositions(
  input: Fields,
  name: string,
  { name: topic, partitions }: TopicImage,
  { access }: ApiRequest,
): Promise<ResolvedPosition[]> {
  const wanted = positionIn(input, name);
  // JSON turns a number that a form could not parse into null, which must not select all partitions.
  const isAll = input.value('partition') === undefined;
  const chosen = isAll ? [...partitions.keys()] : [input.count('partition', partitions.length - 1)];
  const offline = chosen.find((partition) => (partitions[partition]?.state?.leader ?? -1) < 0);
  if (offline !== undefined) throw new HttpError(409, `${topic}-${offline} has no leader: start one of its replicas`);
  const list = (spec: OffsetSpec) => access.admin.listOffsets(chosen.map((partition) => ({ topic, partition, spec })));
  const found = typeof wanted === 'number' ? [] : await list(wanted);
  const [firsts, ends] = await Promise.all([list('earliest'), list('latest')]);
  return chosen.map((partition, i) => {
    const [first, end] = [Number(firsts[i]?.offset ?? 0), Number(ends[i]?.offset ?? 0)];
    // A time after the last record means the end.
    const offset = typeof wanted === 'number' ? wanted : Number(found[i]?.offset ?? end);
    if (offset > end) throw new HttpError(400, `offset ${offset} is beyond ${end}, the end of ${topic}-${partition}`);
    return { topic, partition, first, end, offset: Math.max(first, offset) };
  });
}

function positionIn(input: Fields, name: string): OffsetSpec | number {
  const value = input.value(name);
  if (value === 'earliest' || value === 'latest') return value;
  const fields = typeof value === 'object' ? input.object(name).only('offset', 'timeMs') : undefined;
  if (fields?.names.length !== 1) {
    throw new HttpError(400, `${name} must be 'earliest', 'latest', {"offset": NUMBER} or {"timeMs": NUMBER}`);
  }
  const number = fields.count(fields.names[0] as string, Number.MAX_SAFE_INTEGER);
  return fields.has('offset') ? number : { timestamp: number };
}
