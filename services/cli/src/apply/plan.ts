import { type KnownUsers, userNameProblem } from '@naru/broker/validation';
import {
  type AclBinding,
  type Admin,
  AuthorizationError,
  type ClientQuota,
  type ClientQuotaAlteration,
  type ConfigAlteration,
  type ConfigEntry,
  type NewPartitions,
  type NewTopic,
  type ScramCredentialAlteration,
} from '@naru/client';
import { retentionImpact } from '@naru/client/internal';
import type { Runtime } from '@naru/runtime';
import { aclProblem } from '../acls/unmatchable.ts';
import type { Bootstrap } from '../bootstrap.ts';
import {
  aclText,
  type ClusterFile,
  type Located,
  quotaText,
  quoted,
  type TopicEntry,
  userText,
} from './cluster-file.ts';
import {
  isOwnSetting,
  lacksAuthorizer,
  readTopics,
  readUsers,
  type TopicState,
  type UserState,
  withSettings,
} from './cluster-state.ts';
import { aclWarnings, quotaWarnings } from './literal-names.ts';
import type { Logins } from './logins.ts';
import { replicationDifference, replicationRemedy } from './replication.ts';
import { canLoseRecords, isSameValue } from './setting-changes.ts';
import { Mistake } from './yaml-values.ts';

/** Suggested commands repeat the connection flags. */
export interface PlanFlags extends Bootstrap {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly 'allow-data-loss'?: boolean;
  readonly 'allow-more-partitions'?: boolean;
}

export interface Change<Request = unknown> {
  readonly line: number;
  /** `=` marks a password that is set without knowing whether it differs. */
  readonly sign: '+' | '~' | '=';
  readonly text: string;
  readonly request: Request;
}

/** The difference between a file and a cluster. */
export class Plan {
  readonly topics: Change<NewTopic>[] = [];
  readonly settings: Change<ConfigAlteration>[] = [];
  readonly partitions: Change<NewPartitions>[] = [];
  readonly users: Change<ScramCredentialAlteration>[] = [];
  readonly ownPasswords: Change<ScramCredentialAlteration>[] = [];
  readonly quotas: Change<ClientQuotaAlteration>[] = [];
  readonly acls: Change<AclBinding>[] = [];
  /** What only the cluster has. */
  readonly extras: string[] = [];
  readonly mistakes: Mistake[] = [];
  /** The warning for an entry that changes is in the text of its change instead. */
  readonly warnings: Located<string>[] = [];

  refuse(place: { readonly line: number }, message: string): void {
    this.mistakes.push(new Mistake(place, message));
  }

  warn({ line }: { readonly line: number }, messages: readonly string[]): void {
    for (const value of messages) this.warnings.push({ line, value });
  }
}

export async function planChanges(admin: Admin, logins: Logins, file: ClusterFile, flags: PlanFlags): Promise<Plan> {
  const plan = new Plan();
  await planTopics(plan, admin, file, flags);
  // A file that has only topics needs no permission on the cluster.
  const read = <T>(section: 'users' | 'acls' | 'quotas', call: Promise<T[]>): Promise<T[] | undefined> =>
    call.catch((error: Error) => {
      const isDenied = error instanceof AuthorizationError;
      if (!isDenied && !lacksAuthorizer(error)) throw error;
      const [first] = file[section];
      const reason = isDenied ? error.message : 'the brokers have no authorizer; set authorizer.class.name';
      if (first !== undefined) plan.refuse(first, `cannot read the ${section}: ${reason}`);
      else if (isDenied) plan.extras.push(`any ${section}, which you may not list`);
      return undefined;
    });
  const users = await read('users', readUsers(admin));
  const known = new Set(users?.map(({ name }) => name));
  if (users !== undefined) await planUsers(plan, file, users, logins);
  const quotas = await read('quotas', admin.describeClientQuotas());
  if (quotas !== undefined) planQuotas(plan, file, quotas);
  const acls = await read('acls', admin.describeAcls());
  if (acls !== undefined) planAcls(plan, file, acls, known);
  return plan;
}

async function planTopics(plan: Plan, admin: Admin, { topics }: ClusterFile, flags: PlanFlags): Promise<void> {
  const existing = new Map((await readTopics(admin)).map((topic) => [topic.name, topic]));
  for (const { line, name, ...topic } of topics.filter((one) => !existing.has(one.name))) {
    const configs = Object.fromEntries(Array.from(topic.configs, ([key, { value }]) => [key, value]));
    const counts = { partitions: topic.partitions?.value, replicationFactor: topic.replicationFactor?.value };
    const details = Object.entries({ ...counts, ...configs }).flatMap(([key, value]) =>
      value === undefined ? [] : changeText(key, undefined, value),
    );
    plan.topics.push({
      line,
      sign: '+',
      text: detailed(`topic ${name}`, details),
      request: { name, ...counts, configs },
    });
  }
  const present = topics.filter(({ name }) => existing.has(name));
  for await (const [topic, { entries, error }] of withSettings(admin, present)) {
    const state = existing.get(topic.name) as TopicState;
    checkReplication(plan, topic, state, flags);
    planPartitions(plan, topic, state, flags);
    if (error === undefined) await planSettings(plan, admin, topic, entries, flags);
    else plan.refuse(topic, `cannot read the settings of the topic ${topic.name}: ${error.message}`);
    existing.delete(topic.name);
  }
  for (const name of existing.keys()) plan.extras.push(`topic ${name}`);
}

function checkReplication(plan: Plan, topic: TopicEntry, state: TopicState, flags: PlanFlags): void {
  const { replicationFactor: factor } = topic;
  const difference = factor && replicationDifference(state, factor.value);
  if (factor === undefined || difference === undefined) return;
  const message = `${difference}; ${replicationRemedy(state, factor.value, flags)}`;
  // A reassignment must not stop deployments. Over Kafka's protocol, it shows only as additional replicas.
  const mayBeMoving = state.isMoving || state.replicaCounts.every((count) => count >= factor.value);
  if (mayBeMoving && state.replicaCounts.includes(factor.value)) plan.warn(factor, [message]);
  else plan.refuse(factor, message);
}

function planPartitions(plan: Plan, topic: TopicEntry, { replicaCounts }: TopicState, flags: PlanFlags): void {
  const { name, partitions } = topic;
  if (partitions === undefined || partitions.value === replicaCounts.length) return;
  const text = `topic ${name}: ${changeText('partitions', replicaCounts.length, partitions.value)}`;
  if (partitions.value < replicaCounts.length) {
    plan.refuse(partitions, `${text} is impossible, because partitions cannot be removed`);
    return;
  }
  if (!flags['allow-more-partitions'])
    plan.refuse(partitions, `${text} moves keys to other partitions; confirm it with --allow-more-partitions`);
  plan.partitions.push({ line: partitions.line, sign: '~', text, request: { topic: name, count: partitions.value } });
}

async function planSettings(
  plan: Plan,
  admin: Admin,
  topic: TopicEntry,
  entries: readonly ConfigEntry[],
  flags: PlanFlags,
): Promise<void> {
  const { line, name, configs } = topic;
  const set: Record<string, string> = {};
  const losses: Located<string>[] = [];
  const details: string[] = [];
  for (const [key, wanted] of configs) {
    const { value, source } = entries.find((entry) => entry.name === key) ?? {};
    const isSame = value !== undefined && isSameValue(key, value, wanted.value);
    // An equal default is overridden too, so that the topic keeps the value when the default changes.
    if (isSame && source === 'dynamic-topic') continue;
    const text = changeText(key, isSame ? undefined : value, wanted.value);
    if (canLoseRecords(key, value, wanted.value)) losses.push({ line: wanted.line, value: text });
    set[key] = wanted.value;
    details.push(text);
  }
  const impact = await retentionImpact(admin, [name], { of: 'topic', set, remove: [] }, flags.runtime.clock.wallMs());
  plan.warn(topic, [...impact.topics, ...impact.groups]);
  // A retention that is as long as the default still deletes the jobs that the default keeps.
  if (losses.length === 0 && impact.groups.length > 0) losses.push({ line, value: details.join(', ') });
  for (const loss of flags['allow-data-loss'] ? [] : losses)
    plan.refuse(loss, `topic ${name}: ${loss.value} can lose records; confirm it with --allow-data-loss`);
  const request: ConfigAlteration = { resource: { type: 'topic', name }, set };
  if (details.length > 0) plan.settings.push({ line, sign: '~', text: detailed(`topic ${name}`, details), request });
  for (const entry of entries.filter((one) => isOwnSetting(one) && !configs.has(one.name))) {
    plan.extras.push(`topic ${name}: ${changeText(entry.name, undefined, entry.value ?? '')}`);
  }
}

async function planUsers(plan: Plan, file: ClusterFile, users: readonly UserState[], logins: Logins): Promise<void> {
  const existing = new Map(users.map((user) => [userText(user), user.iterations]));
  const known = new Set(users.map(({ name }) => name));
  for (const user of file.users) {
    const subject = userText(user);
    const before = existing.get(subject);
    existing.delete(subject);
    const { line, name, mechanism, password, iterations = before } = user;
    const add = (sign: Change['sign'], ...details: string[]): void => {
      const changes = sign === '~' && logins.isOwn(user) ? plan.ownPasswords : plan.users;
      changes.push({
        line,
        sign,
        text: detailed(subject, details),
        request: { user: name, mechanism, password, iterations },
      });
    };
    const problem = userNameProblem(name, known);
    if (problem !== undefined) plan.refuse(user, problem);
    // A request without a password would delete the credential.
    else if (password === undefined) {
      if (before !== undefined && iterations === before) plan.extras.push(`${subject}: password`);
      else
        plan.refuse(user, `${subject} needs a password: add passwordFile or passwordEnv, or a file in --password-dir`);
    } else if (before === undefined) add('+');
    else if (iterations !== before) add('~', 'password', `iterations ${before} -> ${iterations}`);
    else {
      const isAccepted = await logins.accepts(user);
      if (isAccepted === undefined) add('=', 'password, which cannot be compared on this listener');
      else if (!isAccepted) add('~', 'password');
    }
  }
  for (const subject of existing.keys()) plan.extras.push(subject);
}

function planQuotas(plan: Plan, file: ClusterFile, quotas: readonly ClientQuota[]): void {
  const existing = new Map(quotas.map(({ entity, limits }) => [quotaText(entity), new Map(Object.entries(limits))]));
  for (const { line, entity, limits } of file.quotas) {
    const before = existing.get(quotaText(entity));
    const changed = [...limits].filter(([key, value]) => before?.get(key) !== value);
    const details = changed.map(([key, value]) => changeText(key, before?.get(key), value));
    const warnings = quotaWarnings(entity);
    const text = withWarnings(detailed(quotaText(entity), details), warnings);
    const request = { entity, set: Object.fromEntries(changed) };
    if (changed.length > 0) plan.quotas.push({ line, sign: before === undefined ? '+' : '~', text, request });
    else plan.warn({ line }, warnings);
    for (const key of limits.keys()) before?.delete(key);
  }
  for (const [subject, limits] of existing) {
    for (const [key, value] of limits) plan.extras.push(`${subject}: ${key}=${value}`);
  }
}

function planAcls(plan: Plan, file: ClusterFile, acls: readonly AclBinding[], users: KnownUsers): void {
  const existing = new Set(acls.map(aclText));
  for (const [text, { line, value }] of new Map(file.acls.map((acl) => [aclText(acl.value), acl]))) {
    const warnings = aclWarnings(value);
    const problem = aclProblem(value, users);
    // A stored ACL must not stop the deployments of an unchanged file.
    if (existing.delete(text)) plan.warn({ line }, [...(problem === undefined ? [] : [problem]), ...warnings]);
    else if (problem !== undefined) plan.refuse({ line }, withWarnings(`${text}: ${problem}`, warnings));
    else plan.acls.push({ line, sign: '+', text: withWarnings(text, warnings), request: value });
  }
  for (const text of existing) plan.extras.push(text);
  // A broker stores a large request in several writes, in this order.
  const isOnCluster = ({ pattern }: AclBinding): boolean => pattern.type === 'cluster';
  plan.acls.sort((a, b) => Number(isOnCluster(a.request)) - Number(isOnCluster(b.request)));
  // The first ACL of a resource ends the effect of `allow.everyone.if.no.acl.found`.
  const isFirst = !acls.some(isOnCluster);
  const revoking = plan.acls.find(
    ({ request }) => isOnCluster(request) && (isFirst || request.entry.permissionType === 'deny'),
  );
  const [own] = plan.ownPasswords;
  if (own === undefined || revoking === undefined) return;
  plan.refuse(
    own,
    `your own new password and the ACL on line ${revoking.line} could each prevent the other; apply them in two runs`,
  );
}

function withWarnings(text: string, warnings: readonly string[]): string {
  return [text, ...warnings.map((warning) => `(warning: ${warning})`)].join(' ');
}

function changeText(key: string, before: string | number | undefined, after: string | number): string {
  return `${key}${before === undefined ? '=' : ` ${quoted(String(before))} -> `}${quoted(String(after))}`;
}

function detailed(subject: string, details: readonly string[]): string {
  return details.length === 0 ? subject : `${subject}: ${details.join(', ')}`;
}
