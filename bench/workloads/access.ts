import { type AclEntry, patternKey, type ResourceAcls } from '../../services/broker/src/metadata/acl.ts';
import { emptyImage } from '../../services/broker/src/metadata/metadata-image.ts';
import { SharedMap } from '../../services/broker/src/metadata/shared-map.ts';
import { AclAuthorizer } from '../../services/broker/src/security/acl-authorizer.ts';
import { everythingAllowed } from '../../services/broker/src/security/authorizer.ts';
import type { Caller } from '../../services/broker/src/security/caller.ts';
import type { Figure } from '../report.ts';

const aclsCount = 10_000;
const decisions = 50_000;
const rounds = 10;

/**
 * Measures authorization decisions with 10,000 ACLs, for resource names that were just decoded from a request. Reports
 * the CPU time of the best of ten rounds, because other processes evict the processor's caches.
 */
export async function benchAccess(): Promise<Figure[]> {
  const patterns = { literal: aclsCount / 2, prefixed: aclsCount / 2 };
  return [
    figureOf('a decision: one user for each of 10,000 resources', aclsOf(patterns, 1)),
    figureOf('a decision: 10,000 users of ten resources', aclsOf({ literal: 5, prefixed: 5 }, aclsCount / 10)),
    unsecured(),
  ];
}

/**
 * Measures the per-partition authorization check of produce and fetch requests on a broker without
 * `authorizer.class.name`.
 */
function unsecured(): Figure {
  const caller = { principal: 'User:ANONYMOUS', host: '10.0.0.1', listener: 'PLAINTEXT' } as Caller;
  const topics = Array.from({ length: 1_000 }, (_, i) => `topic-${i}`);
  const count = 100 * decisions;
  const decide = (): void => {
    let allowed = 0;
    for (let i = 0; i < count; i++) {
      if (everythingAllowed.allows(caller, 'write', 'topic', topics[i % topics.length] as string)) allowed++;
    }
    if (allowed !== count) throw new Error('refused');
  };
  decide();
  const value = (1_000 * leastMicros(decide)) / count;
  return { name: 'a decision without authorization', value, unit: 'ns of CPU', aim: { value: 10, bound: 'at most' } };
}

function aclsOf(patterns: { readonly literal: number; readonly prefixed: number }, usersPerPattern: number) {
  const acls = new Map<string, ResourceAcls>();
  for (const patternType of ['literal', 'prefixed'] as const) {
    for (let i = 0; i < patterns[patternType]; i++) {
      const pattern = {
        type: 'topic',
        patternType,
        name: `team-${i}.orders${patternType === 'literal' ? '' : '.'}`,
      } as const;
      const entries = Array.from({ length: usersPerPattern }, (_, user): AclEntry => {
        return { principal: `User:${i + user}`, host: '*', operation: 'write', permission: 'allow' };
      });
      acls.set(patternKey(pattern), { pattern, entries, czxid: 1, version: 0 });
    }
  }
  return SharedMap.empty<ResourceAcls>().with(acls);
}

function figureOf(name: string, acls: SharedMap<ResourceAcls>): Figure {
  const source = { image: { ...emptyImage, acls }, ready: true };
  const authorizer = new AclAuthorizer({ source, superUsers: new Set(['User:admin']), allowsWithoutAcls: false });
  const patterns = [...acls.values()].filter(({ pattern }) => pattern.patternType === 'prefixed');
  const asked = patterns.slice(0, 1_000).map(({ pattern, entries }) => ({
    caller: { principal: entries?.[0]?.principal, host: '10.0.0.1', listener: 'SSL' } as Caller,
    topic: Buffer.from(`${pattern.name}created`),
  }));
  const decide = (): void => {
    for (let i = 0; i < decisions; i++) {
      const { caller, topic } = asked[i % asked.length] as (typeof asked)[number];
      if (!authorizer.allows(caller, 'write', 'topic', topic.toString('latin1'))) throw new Error('refused');
    }
  };
  decide();
  return { name, value: leastMicros(decide) / decisions, unit: 'µs of CPU', aim: { value: 1, bound: 'at most' } };
}

/** CPU time of the best round. */
function leastMicros(round: () => void): number {
  const micros = Array.from({ length: rounds }, () => {
    const before = process.cpuUsage();
    round();
    const { user, system } = process.cpuUsage(before);
    return user + system;
  });
  return Math.min(...micros);
}
