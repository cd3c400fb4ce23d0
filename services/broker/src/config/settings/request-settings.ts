import type { Settings } from '@naru/config';

const mebibyte = 1024 * 1024;

export const requestSettings = {
  'queued.max.request.bytes': {
    type: 'long',
    default: 256 * mebibyte,
    min: mebibyte,
    doc: 'Maximum total size of in-flight requests, in bytes. Above this limit, the broker stops reading requests.',
  },
  'fetch.max.bytes': {
    type: 'int',
    default: 55 * mebibyte,
    min: 1_024,
    doc: 'Maximum size of a fetch response, in bytes.',
  },
  'socket.request.max.bytes': {
    type: 'int',
    default: 100 * mebibyte,
    min: 1,
    doc: 'Maximum size of a request, in bytes.',
  },
  'connections.max.idle.ms': {
    type: 'long',
    default: 600_000,
    min: 1,
    doc: 'Time after which an idle connection is closed, in milliseconds. A connection with an in-flight request or an open gRPC stream is not idle.',
  },
} as const satisfies Settings;

/** Limits for requests that are small but expensive. See docs/reference/limits.md. */
export const requestLimitSettings = {
  'batch.max.decoded.bytes': {
    type: 'int',
    default: 16 * mebibyte,
    min: 1_024,
    max: 128 * mebibyte,
    doc: 'Maximum decompressed size of a produced batch whose records the broker must validate, in bytes. Each record and header counts as 64 additional bytes. Twelve times the size of the batch is always allowed.',
  },
  'request.max.decoded.bytes': {
    type: 'long',
    default: 128 * mebibyte,
    min: 1_024,
    doc: 'Like batch.max.decoded.bytes, for all batches of a Produce request together. 100 times the size of the request is always allowed.',
  },
  'request.max.scanned.bytes': {
    type: 'long',
    default: 64 * mebibyte,
    min: 0,
    doc: 'How many bytes of segments the searches by time of one request may read to detect batches that a release before 0.7.0 has stored with a wrong largest timestamp. Further segments are only sampled. Each segment is examined once after a start.',
  },
  'request.max.entries': {
    type: 'int',
    default: 25_000,
    min: 100,
    doc: 'Maximum number of topics, partitions, groups and other list entries in one request. Twice the number of topics and partitions in the cluster is always allowed.',
  },
  'request.max.new.partitions': {
    type: 'int',
    default: 20_000,
    min: 1,
    doc: 'Maximum number of partitions that one CreateTopics or CreatePartitions request creates or validates.',
  },
  'queued.max.response.bytes': {
    type: 'long',
    default: 256 * mebibyte,
    min: 4 * mebibyte,
    doc: 'Maximum total size of responses that clients have not read yet, in bytes. Above half of the limit, fetch responses are kept small. At the limit, fetches wait.',
  },
  'response.read.timeout.ms': {
    type: 'int',
    default: 5_000,
    min: 100,
    doc: 'Time after which a connection that reads nothing is closed while at least half of queued.max.response.bytes is in use, in milliseconds. One second is added for each unread MiB.',
  },
} as const satisfies Settings;
