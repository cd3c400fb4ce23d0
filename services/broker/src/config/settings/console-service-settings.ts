import type { Settings } from '@naru/config';

/** How the console reaches Connect and the schema registry. */
export const consoleServiceSettings = {
  'console.connect.url': {
    type: 'list',
    doc: 'The URLs of the workers of a Connect cluster, whose connectors the console shows. If a worker is not reachable, the next URL is used.',
  },
  'console.connect.credentials': {
    type: 'string',
    isSecret: true,
    doc: "The credentials for Connect's REST API: USER:PASSWORD, or a bearer token, which has no colon. The console uses them only for requests that the ACLs of its user permit.",
  },
  'console.schema.registry.url': {
    type: 'list',
    doc: 'The URLs of the instances of a schema registry, with which the console shows schemas and decodes Avro, Protobuf and JSON Schema.',
  },
  'console.schema.registry.credentials': {
    type: 'string',
    isSecret: true,
    doc: 'The credentials for the schema registry: USER:PASSWORD, or a bearer token, which has no colon.',
  },
  'console.ssl.truststore.location': {
    type: 'string',
    doc: 'A PEM file with the certificate authorities of Connect and the schema registry. By default, the public authorities are trusted.',
  },
} as const satisfies Settings;
