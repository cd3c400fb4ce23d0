import { allApis, decodeResponse, encodeResponse, ProtocolError } from '@naru/kafka-protocol';
import { assertSame } from '../assert-same.ts';
import { kafkaSamples } from '../kafka-samples.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const lengthBytes = 4;

/** The responses that the SDK reads. The first two bytes are the key and the version of the API that was called. */
export const target: FuzzTarget = {
  seeds: kafkaSamples('response').map(({ api, version, value }) => {
    const frame = Buffer.concat(encodeResponse(api, version, 7, value as never)).subarray(lengthBytes);
    return Buffer.concat([Buffer.from([api.key, version]), frame]);
  }),
  check: (input) => {
    const [apiKey, version = 0] = input;
    const api = allApis.find(({ key }) => key === apiKey);
    if (api === undefined || version < api.versions.min || version > api.versions.max) return false;
    const read = decoded(() => decodeResponse(api, version, input.subarray(2)), ProtocolError);
    if (read === undefined) return false;
    const again = Buffer.concat(encodeResponse(api, version, read.correlationId, read.response as never));
    const readAgain = decodeResponse(api, version, again.subarray(lengthBytes));
    assertSame(readAgain, read);
    return true;
  },
};
