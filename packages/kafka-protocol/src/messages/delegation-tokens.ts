import { defineApi } from '../api.ts';
import { bytes, int16, int32, int64, string, structs } from '../schema.ts';

const noText = string({ default: '' });
const noTime = int64({ default: -1 });
const throttleTimeMs = int32({ default: 0 });

export const createDelegationToken = defineApi({
  key: 38,
  name: 'CreateDelegationToken',
  versions: '1-3',
  flexible: '2+',
  request: {
    ownerPrincipalType: string({ versions: '3+', nullable: '3+', default: null }),
    ownerPrincipalName: string({ versions: '3+', nullable: '3+', default: null }),
    renewers: structs({ principalType: string(), principalName: string() }),
    maxLifetimeMs: noTime,
  },
  response: {
    errorCode: int16(),
    principalType: noText,
    principalName: noText,
    tokenRequesterPrincipalType: string({ versions: '3+', default: '' }),
    tokenRequesterPrincipalName: string({ versions: '3+', default: '' }),
    issueTimestampMs: noTime,
    expiryTimestampMs: noTime,
    maxTimestampMs: noTime,
    tokenId: noText,
    hmac: bytes(),
    throttleTimeMs,
  },
});

const changeOfExpiry = {
  versions: '1-2',
  flexible: '2+',
  request: { hmac: bytes(), periodMs: noTime },
  response: { errorCode: int16(), expiryTimestampMs: noTime, throttleTimeMs },
} as const;

export const renewDelegationToken = defineApi({ key: 39, name: 'RenewDelegationToken', ...changeOfExpiry });

export const expireDelegationToken = defineApi({ key: 40, name: 'ExpireDelegationToken', ...changeOfExpiry });

export const describeDelegationToken = defineApi({
  key: 41,
  name: 'DescribeDelegationToken',
  versions: '1-3',
  flexible: '2+',
  request: {
    owners: structs(
      {
        principalType: string(),
        principalName: string(),
      },
      { nullable: '0+' },
    ),
  },
  response: {
    errorCode: int16(),
    tokens: structs({
      principalType: string(),
      principalName: string(),
      tokenRequesterPrincipalType: string({ versions: '3+', default: '' }),
      tokenRequesterPrincipalName: string({ versions: '3+', default: '' }),
      issueTimestamp: int64(),
      expiryTimestamp: int64(),
      maxTimestamp: int64(),
      tokenId: string(),
      hmac: bytes(),
      renewers: structs({
        principalType: string(),
        principalName: string(),
      }),
    }),
    throttleTimeMs: int32({ default: 0 }),
  },
});
