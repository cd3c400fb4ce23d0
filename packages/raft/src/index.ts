export {
  type ConfigurationChange,
  decodeConfiguration,
  encodeConfiguration,
  membersMax,
} from './configuration-change.ts';
export * from './describe.ts';
export { isVoter, membersOf, recoveryQuorum } from './quorum.ts';
export { Raft } from './raft.ts';
export { DivergedLogError } from './recovery.ts';
export type { Proposal, RaftOptions, RaftStatus, ReadRequest } from './requests.ts';
export * from './types.ts';
export { isReplacedIn } from './view.ts';
