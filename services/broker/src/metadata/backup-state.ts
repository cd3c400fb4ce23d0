import { encodeJson, ZnodeFields } from './znode-fields.ts';

const checks = ['none', 'footers', 'records'] as const;
/** How much of the objects that are already saved a round reads again. */
export type SavedCheck = (typeof checks)[number];

/** `/backup`: the settings of the backup and its progress. It stays when the backup is disabled. */
export interface BackupState {
  readonly isEnabled: boolean;
  readonly url: string;
  /** The random prefix of this backup's keys in the store. */
  readonly id: string;
  readonly intervalMs: number;
  /** The number of complete, scheduled points that are kept. */
  readonly retainedPoints: number;
  /** The time that they covered when their number was chosen. */
  readonly coveredMs?: number | undefined;
  /** The size at which a data object is full. */
  readonly objectBytes: number;
  /** Topic names. A final `*` matches any suffix. */
  readonly excluded: readonly string[];
  /** With `generation`, the cluster that may write to the store. Any other cluster is suspended. */
  readonly clusterId: string;
  readonly generation: number;
  /** Why the backup is read-only, once a runner has noticed it. */
  readonly suspension: string | undefined;
  /** When the backup was enabled or resumed. */
  readonly enabledMs: number;
  /** The broker that runs the rounds while it is registered. */
  readonly runnerId: number;
  /** The latest round that has begun. No earlier round can commit. */
  readonly round: number;
  /** The latest round that has committed or failed. */
  readonly endedRound: number;
  /** When the latest scheduled round began, or 0 if one is due. */
  readonly scheduledMs: number;
  /** Rounds run without waiting for the schedule until this one has ended. */
  readonly requestedRound: number;
  readonly check: SavedCheck;
  /** The check applies to the manifests up to this round. A checked partition gets a new manifest. */
  readonly checkRound?: number | undefined;
  /** The name of the committed point. */
  readonly point: string | undefined;
  /** The latest complete point. */
  readonly complete: { readonly name: string; readonly timeMs: number } | undefined;
  /** The number of consecutive rounds without a complete point. */
  readonly failures: number;
  /** Why the latest round has failed or was partial. */
  readonly problem: string | undefined;
  /** The points in the store up to this round are accounted for. */
  readonly listedRound: number;
  /** The hashes of the latest points that this cluster has written or was about to write. */
  readonly written: readonly string[];
  /** The names of the points of other clusters and abandoned histories that stay until an operator gives them up. */
  readonly held?: readonly string[] | undefined;
  /** The number of entries in a full page. A runner of 0.9.x may begin a round without it, and so without pages. */
  readonly pageEntries?: number | undefined;
  /** The round in which `pageEntries` has last changed. Earlier manifests are rewritten, even without new records. */
  readonly formatRound?: number | undefined;
  /** The key after which the search for unnamed objects continues. */
  readonly sweptKey?: string | undefined;
  /** Objects of the committed point that no replica could upload again. Never empty. */
  readonly damage?: readonly (Damage & { readonly foundRound: number })[] | undefined;
  /** The complete points from this round on may name an unusable object. */
  readonly damagedRound?: number | undefined;
  /** Where the two passes of `StoreScrubber` continue. */
  readonly contentPass?: ScrubPosition | undefined;
  readonly presencePass?: ScrubPosition | undefined;
}

/** An unusable manifest, page or data object, with the retained offsets that depend on it. A point has none. */
export interface Damage {
  /** Below the id of the backup. */
  readonly key: string;
  /** That of `BackupObjectError`. */
  readonly code: string;
  readonly topic: string;
  readonly partition: number;
  readonly fromOffset: number;
  readonly endOffset: number;
}

export interface ScrubPosition {
  /** A `partitionKey`. */
  readonly partition: string;
  readonly offset: number;
}

/** The unusable objects of a partition that this round tries to replace. Unless `isEasy`, the pauses double. */
export function keysToReplace(
  { damage = [], round, check }: BackupState,
  name: Pick<Damage, 'topic' | 'partition'>,
  isEasy = false,
): string[] {
  return damage
    .filter(({ topic, partition }) => topic === name.topic && partition === name.partition)
    .flatMap(({ key, foundRound }) =>
      isEasy || check !== 'none' || Number.isInteger(Math.log2(round - foundRound)) ? key : [],
    );
}

/** Whether the cluster was restored from this backup, and has not yet resumed, moved or disabled it. */
export function awaitsResume(state: BackupState | undefined, clusterId: string | undefined): boolean {
  return state?.isEnabled === true && state.clusterId !== clusterId;
}

export function isExcluded({ excluded }: Pick<BackupState, 'excluded'>, topic: string): boolean {
  return excluded.some((entry) => (entry.endsWith('*') ? topic.startsWith(entry.slice(0, -1)) : topic === entry));
}

export function checkOf({ check, checkRound = 0 }: BackupState, manifest?: { readonly round: number }): SavedCheck {
  return manifest !== undefined && manifest.round <= checkRound ? check : 'none';
}

/** Whether a partition needs a new manifest even if its records have not changed. */
export function isOutdated(state: BackupState, manifest?: { readonly round: number }): boolean {
  return checkOf(state, manifest) !== 'none' || (manifest !== undefined && manifest.round < (state.formatRound ?? 0));
}

/** Whether the round with which `begun` was written may still commit. */
export function isRoundRunning(state: BackupState | undefined, begun: BackupState): boolean {
  return state?.id === begun.id && state.round === begun.round && state.endedRound < state.round;
}

export function encodeBackupState(state: BackupState): Uint8Array {
  return encodeJson({
    version: 1,
    enabled: state.isEnabled,
    url: state.url,
    id: state.id,
    interval_ms: state.intervalMs,
    retained_points: state.retainedPoints,
    covered_ms: state.coveredMs,
    object_bytes: state.objectBytes,
    excluded: state.excluded,
    cluster_id: state.clusterId,
    generation: state.generation,
    suspension: state.suspension,
    enabled_at: state.enabledMs,
    runner: state.runnerId,
    round: state.round,
    ended_round: state.endedRound,
    scheduled_at: state.scheduledMs,
    requested_round: state.requestedRound,
    check: state.check,
    check_round: state.checkRound,
    point: state.point,
    complete_point: state.complete?.name,
    complete_at: state.complete?.timeMs,
    failures: state.failures,
    problem: state.problem,
    listed_round: state.listedRound,
    written: state.written,
    held: state.held,
    page_entries: state.pageEntries,
    format_round: state.formatRound,
    swept_key: state.sweptKey,
    damage: state.damage?.map(({ fromOffset: from, endOffset: end, foundRound: found, ...names }) => ({
      ...names,
      from,
      end,
      found,
    })),
    damaged_round: state.damagedRound,
    content_pass: state.contentPass,
    presence_pass: state.presencePass,
  });
}

export function decodeBackupState(path: string, data: Uint8Array): BackupState {
  const fields = ZnodeFields.parse(path, data);
  fields.version(1);
  const long = (name: string, of = fields): number => of.integer(name, 0, Number.MAX_SAFE_INTEGER);
  const position = (name: string): ScrubPosition | undefined =>
    fields.has(name)
      ? { partition: fields.object(name).text('partition'), offset: long('offset', fields.object(name)) }
      : undefined;
  const damage = (fields.has('damage') ? fields.objects('damage') : []).map((each) => ({
    key: each.text('key'),
    code: each.text('code'),
    topic: each.text('topic'),
    partition: each.integer('partition'),
    fromOffset: long('from', each),
    endOffset: long('end', each),
    foundRound: long('found', each),
  }));
  const complete = fields.optionalText('complete_point');
  return {
    isEnabled: fields.flag('enabled'),
    url: fields.text('url'),
    id: fields.text('id'),
    intervalMs: fields.integer('interval_ms', 1),
    retainedPoints: fields.integer('retained_points', 1),
    coveredMs: fields.has('covered_ms') ? long('covered_ms') : undefined,
    objectBytes: fields.integer('object_bytes', 1),
    excluded: fields.texts('excluded'),
    clusterId: fields.text('cluster_id'),
    generation: long('generation'),
    suspension: fields.optionalText('suspension'),
    enabledMs: long('enabled_at'),
    runnerId: fields.integer('runner'),
    round: long('round'),
    endedRound: long('ended_round'),
    scheduledMs: long('scheduled_at'),
    requestedRound: long('requested_round'),
    check: checks.find((check) => check === fields.text('check')) ?? fields.fail('the check is unknown'),
    checkRound: fields.has('check_round') ? long('check_round') : undefined,
    point: fields.optionalText('point'),
    complete: complete === undefined ? undefined : { name: complete, timeMs: long('complete_at') },
    failures: long('failures'),
    problem: fields.optionalText('problem'),
    listedRound: long('listed_round'),
    written: fields.texts('written'),
    held: fields.has('held') ? fields.texts('held') : undefined,
    pageEntries: fields.has('page_entries') ? fields.integer('page_entries', 2) : undefined,
    formatRound: fields.has('format_round') ? long('format_round') : undefined,
    sweptKey: fields.optionalText('swept_key'),
    damage: damage.length > 0 ? damage : undefined,
    damagedRound: fields.has('damaged_round') ? long('damaged_round') : undefined,
    contentPass: position('content_pass'),
    presencePass: position('presence_pass'),
  };
}
