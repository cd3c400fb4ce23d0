import type { Settings } from '@naru/config';

const mebibyte = 1024 * 1024;

export const requestSettings = {
  'queued.max.request.bytes': {
    type: 'long',
    default: 256 * mebibyte,
    min: mebibyte,
    doc: 'Limit of requests that are not answered yet, bytes. Beyond it, the broker stops reading requests.',
  },
  'fetch.max.bytes': { type: 'int', default: 55 * mebibyte, min: 1_024, doc: 'Largest fetch response, bytes.' },
  'socket.request.max.bytes': { type: 'int', default: 100 * mebibyte, min: 1, doc: 'Largest request, bytes.' },
  'connections.max.idle.ms': {
    type: 'long',
    default: 600_000,
    min: 1,
    doc: 'An idle connection is closed after this time, milliseconds. A connection with an open request or gRPC stream is not idle.',
  },
} as const satisfies Settings;

/** Limits for requests that are small but expensive. See docs/operations/request-limits.md. */
export const requestLimitSettings = {
  'batch.max.decoded.bytes': {
    type: 'int',
    default: 16 * mebibyte,
    min: 1_024,
    max: 128 * mebibyte,
    doc: 'Largest decompressed size of a produced batch whose records the broker must check, bytes; each record and header counts 64 more. Twelve times the size of the batch is always allowed.',
  },
  'request.max.decoded.bytes': {
    type: 'long',
    default: 128 * mebibyte,
    min: 1_024,
    doc: 'Like batch.max.decoded.bytes, for all batches of a Produce request together. 100 times the size of the request is always allowed.',
  },
  'request.max.entries': {
    type: 'int',
    default: 25_000,
    min: 100,
    doc: 'Limit of topics, partitions, groups and other list entries in one request. Twice the number of topics and partitions in the cluster is always allowed.',
  },
  'request.max.new.partitions': {
    type: 'int',
    default: 20_000,
    min: 1,
    doc: 'Limit of partitions that one CreateTopics or CreatePartitions request creates or validates.',
  },
  'queued.max.response.bytes': {
    type: 'long',
    default: 256 * mebibyte,
    min: 4 * mebibyte,
    doc: 'Limit of responses that clients have not read yet, bytes. From half of it on, fetch responses are small; at the limit, fetches wait.',
  },
  'response.read.timeout.ms': {
    type: 'int',
    default: 5_000,
    min: 100,
    doc: 'While half of queued.max.response.bytes is in use, a connection that reads nothing for this time, plus a second for each unread MiB, is closed, milliseconds.',
  },
} as const satisfies Settings;
