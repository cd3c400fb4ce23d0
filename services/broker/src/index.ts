export { type Broker, createBroker } from './broker.ts';
export { type BrokerConfig, brokerConfigDefinition, parseBrokerConfig } from './config/broker-config.ts';
export { readBrokerConfig } from './config/process-config.ts';
export { parseServerConfig, type ServerHost } from './config/server-defaults.ts';
export { assignReplicas } from './controller/core/assignment.ts';
export { isTiered } from './metadata/tiered-topics.ts';
export { Extraction } from './restore/points/extraction.ts';
export { planRestore, type RestorePlan } from './restore/points/restore-plan.ts';
export {
  describePoint,
  findBackups,
  historyEndsOf,
  type PointCriteria,
  RestoreError,
  type SelectedPoint,
  selectPoint,
} from './restore/points/selection.ts';
export { verifyPoint } from './restore/points/verification.ts';
export { addUser, type NewUser } from './start/add-user.ts';
export { storeInitialUsers } from './start/initial-users.ts';
