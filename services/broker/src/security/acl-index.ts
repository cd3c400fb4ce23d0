import type { Operation, ResourceAcls } from '../metadata/acl.ts';
import { isAllowed, isDenied, noPermissions, PatternPermissions, type Permissions } from './acl-permissions.ts';
import { PrefixTable } from './acl-prefixes.ts';

/** The attributes of a client that ACLs match. */
export interface Subject {
  readonly principal: string;
  readonly host: string;
}

interface Pattern {
  readonly isPrefix: boolean;
  readonly name: string;
}

const allNames = '*';
const everybody = 'User:*';

/** The maximum number of names whose matching patterns are cached. Clients use the same names repeatedly. */
const cachedNamesMax = 10_000;
/** The maximum length of a topic name. Group ids can be much longer. */
const cachedLengthMax = 249;

/** The ACLs of one resource type, indexed so that the cost of a lookup does not grow with the number of ACLs. */
export class AclIndex {
  readonly #literal = new Map<string, PatternPermissions>();
  readonly #prefixed = new PrefixTable();
  /** The patterns that match a name. */
  readonly #matching = new Map<string, readonly PatternPermissions[]>();
  /** The patterns that have ACLs for a principal. */
  readonly #patterns = new Map<string, Map<string, Pattern>>();

  replace(before: ResourceAcls | undefined, after: ResourceAcls | undefined): void {
    const { name, patternType } = ((after ?? before) as ResourceAcls).pattern;
    const pattern = { name, isPrefix: patternType === 'prefixed' };
    for (const { principal } of before?.entries ?? []) this.#forget(principal, pattern);
    const permissions = after && new PatternPermissions(after.entries);
    for (const principal of permissions?.principals ?? []) this.#remember(principal, pattern);
    const table = pattern.isPrefix ? this.#prefixed : this.#literal;
    if (permissions === undefined) table.delete(name);
    else table.set(name, permissions);
    this.#matching.clear();
  }

  /** The combined permissions that the ACLs of a resource grant or deny to this client. */
  permissionsFor(subject: Subject, name: string): Permissions {
    return combined(this.#matching.get(name) ?? this.#find(name), subject);
  }

  /**
   * Whether the client is allowed the operation on at least one possible resource. For `otherwise`, see `isAllowed`.
   */
  allowsAny(subject: Subject, operation: Operation, otherwise: boolean): boolean {
    const forAll = combined(this.#forAllNames(), subject);
    if (isDenied(forAll, operation)) return false;
    // There are always names without ACLs of their own.
    if (isAllowed(forAll, operation, otherwise)) return true;
    for (const principal of [subject.principal, everybody]) {
      for (const { isPrefix, name } of this.#patterns.get(principal)?.values() ?? []) {
        const permissions = isPrefix ? combined(this.#prefixed.of(name), subject) : this.permissionsFor(subject, name);
        if (isAllowed(permissions, operation, false)) return true;
      }
    }
    return false;
  }

  #find(name: string): readonly PatternPermissions[] {
    const literal = this.#literal.get(name);
    const found = [...this.#forAllNames(), ...(literal === undefined ? [] : [literal]), ...this.#prefixed.of(name)];
    if (name.length <= cachedLengthMax) {
      if (this.#matching.size >= cachedNamesMax) this.#matching.clear();
      this.#matching.set(name, found);
    }
    return found;
  }

  #forAllNames(): readonly PatternPermissions[] {
    const all = this.#literal.get(allNames);
    return all === undefined ? [] : [all];
  }

  #remember(principal: string, pattern: Pattern): void {
    const patterns = this.#patterns.get(principal) ?? new Map<string, Pattern>();
    this.#patterns.set(principal, patterns.set(keyOf(pattern), pattern));
  }

  #forget(principal: string, pattern: Pattern): void {
    const patterns = this.#patterns.get(principal);
    patterns?.delete(keyOf(pattern));
    if (patterns?.size === 0) this.#patterns.delete(principal);
  }
}

function combined(patterns: readonly PatternPermissions[], { principal, host }: Subject): Permissions {
  let permissions = noPermissions;
  for (const pattern of patterns) permissions |= pattern.of(principal, host);
  return permissions;
}

function keyOf({ isPrefix, name }: Pattern): string {
  return `${isPrefix ? 'prefixed' : 'literal'}:${name}`;
}
