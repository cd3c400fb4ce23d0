import assert from 'node:assert';
import { parsePrincipalMapping } from '../../../services/broker/src/security/principal-mapping.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

/** `ssl.principal.mapping.rules` and, after a NUL, the subject of a certificate. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: textSeeds(
    'RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,DEFAULT\0CN=alice,OU=ServiceUsers,O=Example',
    'RULE:^CN=([^,]+),.*$/$1@\\$2/L , RULE:(a|b)*/x$1/U\0CN=Alice,OU=Users',
  ),
  check: (input) => {
    const [rules = '', subject = ''] = input.toString().split('\0');
    const principalOf = decoded(() => parsePrincipalMapping(rules), Error);
    if (principalOf === undefined) return false;
    assert.match(principalOf(subject) ?? 'User:', /^User:/);
    return true;
  },
};
