import type { Settings } from '@naru/config';
import { securityProtocols } from '../../metadata/endpoint.ts';

/** The identity and the addresses of a broker. */
export const identitySettings = {
  'broker.id': { type: 'int', min: 0, doc: 'The id of this broker, unique in its cluster.' },
  'node.id': { type: 'int', min: 0, doc: 'An alias of broker.id. Kafka 4 uses this name.' },
  'cluster.id': {
    type: 'string',
    doc: 'The id that a new cluster receives if this broker is the first to start. By default, the id is random. An existing cluster keeps its id.',
  },
  'broker.rack': {
    type: 'string',
    doc: 'Rack (or availability zone) of this broker. The replicas of a partition are spread across hosts first, and then across racks. With the form `zone/rack`, they are also spread across zones.',
  },
  listeners: {
    type: 'list',
    default: ['PLAINTEXT://127.0.0.1:9092'],
    doc: 'NAME://host:port of every listener. An empty host binds all addresses of the machine, and port 0 selects a free port.',
  },
  'advertised.listeners': {
    type: 'list',
    doc: 'NAME://host:port at which clients and other brokers reach each listener. Defaults to listeners.',
  },
  'listener.security.protocol.map': {
    type: 'list',
    default: securityProtocols.map((protocol) => `${protocol}:${protocol}`),
    doc: 'NAME:PROTOCOL of every listener: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.',
  },
} as const satisfies Settings;
