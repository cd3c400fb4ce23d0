import type { Operation, ResourceType } from '../../security/authorizer.ts';

/** The right to do something with the resource of this type that the request names. */
export interface Permission {
  readonly operation: Operation;
  readonly type: ResourceType;
  /** Any resource of the type will do. */
  readonly isAny?: true;
}

/** Of these rights, a client needs one. */
export interface Need {
  readonly oneOf: readonly Permission[];
  /** Each request names a resource of one of the types, and needs the right for that. */
  readonly isByType?: true;
  /** Only some requests of the API need it: completes "needs Read on Topic ...". */
  readonly when?: string;
}

/** What the requests of an API need: all of these. */
export type Needs = readonly Need[];

/** For requests that every client may send. */
export const nothing: Needs = [];

/** Needs the operation on one of the resources. */
export function need(operation: Operation, ...types: readonly ResourceType[]): Need {
  return { oneOf: types.map((type) => ({ operation, type })) };
}

/** Needs the operation on the resource that the request names, which can have any of the types. */
export function needOnNamed(operation: Operation, ...types: readonly ResourceType[]): Need {
  return { ...need(operation, ...types), isByType: true };
}

/** Kafka's notation: "Create on Topic or Cluster". */
export function textOf(needs: Needs): string {
  if (needs.length === 0) return 'none';
  return needs.map(({ oneOf, when }) => (when === undefined ? anyText(oneOf) : `${anyText(oneOf)} ${when}`)).join(', ');
}

/** `names`: of the resources, to be shown. */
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
