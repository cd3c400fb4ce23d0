// The brokers' rules for names, settings and ACLs, for tools that check their input without loading a broker.
export { internalTopicRefusal, topicNameProblem } from './controller/core/topic-name.ts';
export { isUserNameTooLong } from './controller/core/user-change.ts';
export { type KnownUsers, userNameProblem } from './controller/core/user-name.ts';
export { type LogConfig, logConfigDefinition } from './log/log-config.ts';
export { clusterName, operations } from './metadata/acl.ts';
export { parseAcl } from './requests/admin/acl-values.ts';
export { whyUnmatchable } from './requests/admin/unmatchable-acls.ts';
export { canonicalHost } from './security/acl-host.ts';
