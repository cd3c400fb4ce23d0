/** The generated messages: `broker.ProduceRequest` is both a type and its generated codec. */

export * as access from './generated/naru/broker/v1/access.ts';
export * as activity from './generated/naru/broker/v1/activity.ts';
export * as backup from './generated/naru/broker/v1/backup.ts';
export * as backupRound from './generated/naru/broker/v1/backup_round.ts';
export * as blockedKeys from './generated/naru/broker/v1/blocked_keys.ts';
export * as broker from './generated/naru/broker/v1/broker.ts';
export * as groups from './generated/naru/broker/v1/groups.ts';
export * as quotas from './generated/naru/broker/v1/quotas.ts';
export * as rebalancer from './generated/naru/broker/v1/rebalancer.ts';
export * as replication from './generated/naru/broker/v1/replication.ts';
export * as scheduleState from './generated/naru/broker/v1/schedule_state.ts';
export * as schedules from './generated/naru/broker/v1/schedules.ts';
export * as shareState from './generated/naru/broker/v1/share_state.ts';
export * as shares from './generated/naru/broker/v1/shares.ts';
export * as transactions from './generated/naru/broker/v1/transactions.ts';
export * as coordinator from './generated/naru/coordinator/v1/coordinator.ts';
export * as quorum from './generated/naru/coordinator/v1/quorum.ts';
