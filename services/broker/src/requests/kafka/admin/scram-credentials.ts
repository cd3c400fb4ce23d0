import { apis } from '@naru/kafka-protocol';
import { alterScramCredentialsRule, describeScramCredentialsRule } from '../../admin/scram-credentials.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

const noCredential = { iterations: 0, salt: new Uint8Array(), saltedPassword: new Uint8Array() } as const;

/** DescribeUserScramCredentials 0, AlterUserScramCredentials 0. */
export function scramCredentialApis(deps: KafkaDependencies): readonly KafkaApi[] {
  const onError = unexpected(deps.logger);
  const describe = { versions: [0, 0], needs: describeScramCredentialsRule.needs, onError } as const;
  const alter = { versions: [0, 0], needs: alterScramCredentialsRule.needs, onError } as const;
  return [
    simpleApi(apis.describeUserScramCredentials, describe, async ({ users }, _, caller) => {
      const requested = { users: (users ?? []).map(({ name }) => name) };
      const described = await deps.calls.describeUserScramCredentials(requested, caller);
      const results = described.users.map(({ errorMessage, credentials, ...result }) => ({
        ...result,
        errorMessage: orNull(errorMessage),
        credentialInfos: credentials,
      }));
      return { errorCode: described.errorCode, errorMessage: orNull(described.errorMessage), results };
    }),
    simpleApi(apis.alterUserScramCredentials, alter, async ({ deletions, upsertions }, _, caller) => {
      const alterations = [
        ...deletions.map(({ name: user, mechanism }) => ({ user, mechanism, remove: true, ...noCredential })),
        ...upsertions.map(({ name: user, ...credential }) => ({ user, remove: false, ...credential })),
      ];
      const { users } = await deps.calls.alterUserScramCredentials({ alterations }, caller);
      return {
        results: users.map(({ errorMessage, ...result }) => ({ ...result, errorMessage: orNull(errorMessage) })),
      };
    }),
  ];
}
