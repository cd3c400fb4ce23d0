import { type AclEntry, type Operation, operations } from '../metadata/acl.ts';
import { canonicalHost, parseRange, RangeSet } from './acl-host.ts';

/**
 * The permissions of one client on a resource, as a bit set. Each operation has an allowed bit and a denied bit, and
 * one further bit records that the resource has ACLs. The permissions of several patterns are combined with `|`.
 */
export type Permissions = number;

const deniedShift = operations.length;
const allBits = (1 << operations.length) - 1;

export const noPermissions: Permissions = 0;
/** The resource has ACLs, possibly only for other clients. */
const hasAcls: Permissions = 1 << (2 * operations.length);
const everythingDenied: Permissions = hasAcls | (allBits << deniedShift);

const bitOf = Object.fromEntries(operations.map((operation, index) => [operation, 1 << index])) as Readonly<
  Record<Operation, number>
>;

/** The operations that an Allow implies. A Deny applies only to its own operation. */
const included: Readonly<Record<string, readonly Operation[]>> = {
  all: operations,
  read: ['read', 'describe'],
  write: ['write', 'describe'],
  delete: ['delete', 'describe'],
  alter: ['alter', 'describe'],
  'alter-configs': ['alter-configs', 'describe-configs'],
};

/** Whether the entry allows or denies one of these operations. */
export function affectsAny(entry: AclEntry, some: readonly Operation[]): boolean {
  const permissions = permissionsOf(entry);
  return some.some((operation) => isDenied(permissions, operation) || (permissions & bitOf[operation]) !== 0);
}

export function isDenied(permissions: Permissions, operation: Operation): boolean {
  return (permissions & (bitOf[operation] << deniedShift)) !== 0;
}

/** Whether the operation is allowed. `otherwise` is the result for a resource without ACLs. */
export function isAllowed(permissions: Permissions, operation: Operation, otherwise: boolean): boolean {
  if (permissions === noPermissions) return otherwise;
  return !isDenied(permissions, operation) && (permissions & bitOf[operation]) !== 0;
}

function permissionsOf({ operation, permission }: AclEntry): Permissions {
  const own = bitOf[operation as Operation] ?? 0;
  if (permission === 'deny') return (operation === 'all' ? allBits : own) << deniedShift;
  return (included[operation] ?? []).reduce((bits, each) => bits | bitOf[each], own);
}

const everybody = 'User:*';
const allHosts = '*';

/** The permissions of one principal. Most ACLs apply to all hosts and need no host lookup. */
interface HostPermissions {
  allHosts: Permissions;
  at: Map<string, Permissions> | undefined;
  ranges: Map<Permissions, RangeSet> | undefined;
}

/** The ACLs of one pattern, indexed for lookups. */
export class PatternPermissions {
  readonly #isReadable: boolean;
  readonly #byPrincipal = new Map<string, HostPermissions>();
  readonly #forAllPrincipals: HostPermissions | undefined;

  /** If `entries` is undefined because the ACLs were unreadable, everything is denied. */
  constructor(entries: readonly AclEntry[] | undefined) {
    this.#isReadable = entries !== undefined;
    for (const entry of entries ?? []) this.#add(entry);
    this.#forAllPrincipals = this.#byPrincipal.get(everybody);
  }

  get principals(): Iterable<string> {
    return this.#byPrincipal.keys();
  }

  of(principal: string, host: string): Permissions {
    if (!this.#isReadable) return everythingDenied;
    return (
      hasAcls | permissionsAt(this.#byPrincipal.get(principal), host) | permissionsAt(this.#forAllPrincipals, host)
    );
  }

  #add(entry: AclEntry): void {
    const permissions = this.#byPrincipal.get(entry.principal) ?? {
      allHosts: noPermissions,
      at: undefined,
      ranges: undefined,
    };
    this.#byPrincipal.set(entry.principal, permissions);
    if (entry.host === allHosts) {
      permissions.allHosts |= permissionsOf(entry);
      return;
    }
    const range = parseRange(entry.host);
    if (range !== undefined) {
      permissions.ranges ??= new Map();
      const ranges = permissions.ranges.get(permissionsOf(entry)) ?? new RangeSet();
      ranges.add(range);
      permissions.ranges.set(permissionsOf(entry), ranges);
      return;
    }
    const host = canonicalHost(entry.host) ?? entry.host;
    permissions.at ??= new Map();
    permissions.at.set(host, (permissions.at.get(host) ?? noPermissions) | permissionsOf(entry));
  }
}

function permissionsAt(permissions: HostPermissions | undefined, host: string): Permissions {
  if (permissions === undefined) return noPermissions;
  let found = permissions.allHosts | (permissions.at?.get(host) ?? noPermissions);
  if (permissions.ranges === undefined) return found;
  for (const [granted, ranges] of permissions.ranges) if (ranges.has(host)) found |= granted;
  return found;
}
