import { type EpochOffset, type EpochRange, type Member, noLeader, type PartitionState } from './partition-state.ts';
import { encodeJson, ZnodeFields } from './znode-fields.ts';

const formatVersion = 1;

/**
 * Content of `/brokers/topics/T/partitions/P/state`. The epochs are separate fields beside the ids, so that tools for
 * Kafka's format can still read `isr`.
 */
export function encodePartitionState(state: PartitionState): Uint8Array {
  return encodeJson({
    version: formatVersion,
    leader: state.leader,
    leader_epoch: state.leaderEpoch,
    isr: state.isr.map((member) => member.brokerId),
    isr_epochs: state.isr.map((member) => member.brokerEpoch),
    elr: state.elr.map((member) => member.brokerId),
    elr_epochs: state.elr.map((member) => member.brokerEpoch),
    aside: state.aside?.map((member) => member.brokerId),
    aside_epochs: state.aside?.map((member) => member.brokerEpoch),
    controller_epoch: state.controllerEpoch,
    ...(state.recoverTo !== undefined && { recover_to: state.recoverTo }),
    unconfirmed: state.isUnconfirmed || undefined,
    unclean_epoch: state.uncleanEpoch,
    uncompared_epoch: state.uncomparedEpoch,
    abandoned_epochs: state.abandonedEpochs,
    first_epoch: state.firstEpoch,
    deleted_below: state.deletedBelow,
    retained_from: state.retainedFrom,
    tiered_end: state.tieredEnd,
    leader_deletion: state.leaderDeletion,
    timely_below: state.timelyBelow,
    clock_error: state.clockError && { behind_ms: state.clockError.behindMs, seen_ms: state.clockError.seenMs },
    removed: state.removed && Object.fromEntries(state.removed),
  });
}

/** Throws `ZnodeDecodeError`. */
export function decodePartitionState(path: string, data: Uint8Array): PartitionState {
  const fields = ZnodeFields.parse(path, data);
  fields.version(formatVersion);
  const state: PartitionState = {
    leader: fields.integer('leader', noLeader),
    leaderEpoch: fields.integer('leader_epoch'),
    isr: membersOf(fields, 'isr'),
    elr: membersOf(fields, 'elr'),
    ...(fields.has('aside') && { aside: membersOf(fields, 'aside') }),
    controllerEpoch: fields.integer('controller_epoch'),
    ...(fields.has('recover_to') && { recoverTo: fields.integer('recover_to', 0, Number.MAX_SAFE_INTEGER) }),
    ...(fields.flag('unconfirmed') && { isUnconfirmed: true }),
    ...(fields.has('unclean_epoch') && { uncleanEpoch: fields.integer('unclean_epoch') }),
    ...(fields.has('uncompared_epoch') && { uncomparedEpoch: fields.integer('uncompared_epoch') }),
    ...(fields.has('abandoned_epochs') && { abandonedEpochs: abandonedEpochsOf(fields) }),
    ...(fields.has('first_epoch') && { firstEpoch: fields.integer('first_epoch') }),
    ...(fields.has('deleted_below') && { deletedBelow: fields.integer('deleted_below', 0, Number.MAX_SAFE_INTEGER) }),
    ...(fields.has('retained_from') && { retainedFrom: fields.integer('retained_from', 0, Number.MAX_SAFE_INTEGER) }),
    ...(fields.has('tiered_end') && { tieredEnd: epochOffsetOf(fields.object('tiered_end')) }),
    ...(fields.has('leader_deletion') && { leaderDeletion: epochOffsetOf(fields.object('leader_deletion')) }),
    ...(fields.has('timely_below') && { timelyBelow: fields.integer('timely_below', 0, Number.MAX_SAFE_INTEGER) }),
    ...(fields.has('clock_error') && { clockError: clockErrorOf(fields.object('clock_error')) }),
    ...(fields.has('removed') && { removed: removedOf(fields.object('removed')) }),
  };
  const ids = [...state.isr, ...state.elr].map((member) => member.brokerId);
  if (new Set(ids).size !== ids.length) fields.fail('a broker is listed twice in isr and elr');
  if (state.leader !== noLeader && !state.isr.some((member) => member.brokerId === state.leader)) {
    fields.fail(`the leader ${state.leader} is not in the isr`);
  }
  return state;
}

function abandonedEpochsOf(fields: ZnodeFields): EpochRange {
  const [first, last] = fields.integers('abandoned_epochs');
  return first === undefined || last === undefined ? fields.fail('abandoned_epochs is not a pair') : [first, last];
}

function epochOffsetOf(fields: ZnodeFields): EpochOffset {
  return { offset: fields.integer('offset', 0, Number.MAX_SAFE_INTEGER), epoch: fields.integer('epoch', -1) };
}

function clockErrorOf(fields: ZnodeFields): PartitionState['clockError'] {
  const msOf = (name: string): number => fields.integer(name, 0, Number.MAX_SAFE_INTEGER);
  return { behindMs: msOf('behind_ms'), seenMs: msOf('seen_ms') };
}

function removedOf(fields: ZnodeFields): ReadonlyMap<number, number> {
  return new Map(fields.names().map((brokerId) => [Number(brokerId), fields.integer(brokerId)]));
}

function membersOf(fields: ZnodeFields, name: 'isr' | 'elr' | 'aside'): readonly Member[] {
  const ids = fields.integers(name);
  const epochs = fields.integers(`${name}_epochs`, 0, Number.MAX_SAFE_INTEGER);
  if (ids.length !== epochs.length) fields.fail(`${name} and ${name}_epochs differ in length`);
  return ids.map((brokerId, index) => ({ brokerId, brokerEpoch: epochs[index] as number }));
}
