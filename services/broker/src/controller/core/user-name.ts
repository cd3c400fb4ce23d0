/** The names of the users that have SCRAM credentials. */
export interface KnownUsers {
  has(name: string): boolean;
}

/**
 * Returns why no user can have this name, so that no ACL or quota for it could match. An earlier release may have
 * created such a user, who keeps working.
 */
export function userNameProblem(name: string, users: KnownUsers): string | undefined {
  const reason = reasonAgainst(name);
  if (reason === undefined || users.has(name)) return undefined;
  return `No user can have the name ${JSON.stringify(name.slice(0, 100))}: ${reason}.`;
}

function reasonAgainst(name: string): string | undefined {
  // The subject of a certificate can end with an escaped space.
  if (/^\s|(?<!\\)\s$/.test(name)) return 'remove the white space around it';
  if (name.startsWith('User:')) return "leave out 'User:', which only the principal of an ACL has, and only once";
  if (name === '*' || name === '<default>')
    return 'all users are the principal User:* in an ACL, and the default entity in a quota';
  return undefined;
}
