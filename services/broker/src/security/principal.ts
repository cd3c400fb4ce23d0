/** The identity of a client as ACLs name it, for example `User:alice`. */
export type Principal = `User:${string}`;

/** The principal of a client on a listener without authentication. */
export const anonymous: Principal = 'User:ANONYMOUS';

export function userPrincipal(name: string): Principal {
  return `User:${name}`;
}
