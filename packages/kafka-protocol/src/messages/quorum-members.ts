import { defineApi } from '../api.ts';
import { bool, int16, int32, string, structs, uint16, uuid } from '../schema.ts';

const optional = { nullable: '0+', default: null } as const;
const voter = { voterId: int32(), voterDirectoryId: uuid() };
const response = { throttleTimeMs: int32({ default: 0 }), errorCode: int16(), errorMessage: string(optional) };

/** KIP-853. */
export const addRaftVoter = defineApi({
  key: 80,
  name: 'AddRaftVoter',
  versions: '0-1',
  flexible: '0+',
  request: {
    clusterId: string(optional),
    timeoutMs: int32(),
    ...voter,
    listeners: structs({ name: string(), host: string(), port: uint16() }),
    ackWhenCommitted: bool({ versions: '1+', default: true }),
  },
  response,
});

export const removeRaftVoter = defineApi({
  key: 81,
  name: 'RemoveRaftVoter',
  versions: '0',
  flexible: '0+',
  request: { clusterId: string(optional), ...voter },
  response,
});

/** KIP-1312. */
export const unregisterController = defineApi({
  key: 94,
  name: 'UnregisterController',
  versions: '0',
  flexible: '0+',
  request: { controllerId: int32() },
  response,
});
