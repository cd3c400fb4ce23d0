import assert from 'node:assert';
import { RpcError } from '@naru/rpc';
import {
  clientIdOf,
  clientIdText,
  percentDecode,
  statusHeaders,
  statusOf,
  timeoutOf,
} from '../../../packages/rpc/src/socket/status-headers.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

const textLengthMax = 1_024;

/** The headers that Naru parses: the deadline, the client name, the status and the status message. */
export const target: FuzzTarget = {
  seeds: textSeeds('1500m', '99999999S', clientIdText('한글 %'), 'alice'),
  check: (input) => {
    const text = input.toString('latin1');
    const timeoutMs = decoded(() => timeoutOf(text), RpcError);
    assert.ok(timeoutMs === undefined || timeoutMs >= 0);
    const name = clientIdOf(text);
    if (name.length <= textLengthMax && name.isWellFormed()) assert.strictEqual(clientIdOf(clientIdText(name)), name);
    const message = percentDecode(text).slice(0, textLengthMax).toWellFormed();
    const error = statusOf(statusHeaders(new RpcError('internal', message)));
    assert.strictEqual(error?.message, new RpcError('internal', message).message);
    assert.ok(statusOf({ 'grpc-status': text }) !== undefined || /^0+$/.test(text));
    return true;
  },
};
