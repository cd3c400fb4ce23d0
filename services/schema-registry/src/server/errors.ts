import { RestError } from '@naru/http';

/** Confluent's error codes. The first three digits are the HTTP status. */
export const codes = {
  forbidden: 40301,
  subjectNotFound: 40401,
  versionNotFound: 40402,
  schemaNotFound: 40403,
  subjectSoftDeleted: 40404,
  subjectNotSoftDeleted: 40405,
  versionSoftDeleted: 40406,
  versionNotSoftDeleted: 40407,
  configNotFound: 40408,
  modeNotFound: 40409,
  incompatibleSchema: 40901,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidConfig: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  referenceExists: 42206,
  invalidSubject: 42208,
  schemaTooLarge: 42209,
  storeFailed: 50001,
  timeout: 50002,
} as const;

export type ErrorKind = keyof typeof codes;

export function restError(kind: ErrorKind, message: string): RestError {
  return new RestError(Math.floor(codes[kind] / 100), message, codes[kind]);
}

export function fail(kind: ErrorKind, message: string): never {
  throw restError(kind, message);
}
