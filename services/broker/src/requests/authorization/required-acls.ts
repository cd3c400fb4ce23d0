import type { Operation, ResourceType } from '../../security/authorizer.ts';

/** Permission to perform an operation on the resource of this type that the request names. */
export interface Permission {
  readonly operation: Operation;
  readonly type: ResourceType;
  /** Permission on any resource of the type is sufficient. */
  readonly isAny?: true;
  /** Only an Allow ACL grants it, even with `allow.everyone.if.no.acl.found`. */
  readonly isExplicit?: true;
}

/** A requirement that is met by any one of several permissions, unless an ACL denies it on the named resource. */
export interface Need {
  readonly oneOf: readonly Permission[];
  /** Each request names a resource of one of the types, and requires the permission for that type. */
  readonly isByType?: true;
  /** The condition under which the requirement applies. It completes the phrase "needs Read on Topic ...". */
  readonly when?: string;
}

/**
 * The requirements of an API, all of which must be met. Each handler declares them in the `Rule` beside it, and
 * docs/reference/kafka-apis.md lists them for every API.
 */
export type Needs = readonly Need[];

/** For requests that every client may send. */
export const nothing: Needs = [];

/** Requires the operation on one of the resources. */
export function need(operation: Operation, ...types: readonly ResourceType[]): Need {
  return { oneOf: types.map((type) => ({ operation, type })) };
}

/** Requires the operation on the resource that the request names, which can have any of the types. */
export function needOnNamed(operation: Operation, ...types: readonly ResourceType[]): Need {
  return { ...need(operation, ...types), isByType: true };
}

/** Kafka's notation: "Create on Topic or Cluster". */
export function textOf(needs: Needs): string {
  if (needs.length === 0) return 'none';
  return needs.map(({ oneOf, when }) => (when === undefined ? anyText(oneOf) : `${anyText(oneOf)} ${when}`)).join(', ');
}

/** `names` contains the resource names to include in the text. */
export function anyText(
  permissions: readonly Permission[],
  names: { readonly [Type in ResourceType]?: string } = {},
): string {
  return permissions
    .map(({ operation, type, isAny }, i) => {
      const name = isAny || type === 'cluster' ? undefined : names[type];
      const resource = `${isAny ? 'any ' : ''}${camelCase(type)}${name === undefined ? '' : ` '${name}'`}`;
      return operation === permissions[i - 1]?.operation ? resource : `${camelCase(operation)} on ${resource}`;
    })
    .join(' or ');
}

function camelCase(name: string): string {
  return name.replace(/(?:^|-)([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
