import { beforeEach, describe, expect, test } from 'vitest';
import { create, get, LeaderNode, ping, settled, type TestStream } from './testing/leader-node.ts';

let node: LeaderNode;
let client: TestStream;

function session() {
  return client.last('connected') as NonNullable<ReturnType<typeof client.last<'connected'>>>;
}

function exists(): boolean {
  return node.machine.tree.sessions.has(session().sessionId);
}

beforeEach(async () => {
  node = new LeaderNode();
  client = await node.connect();
  await client.say(create(1, '/e', true));
});

describe('session timeout', () => {
  test('a silent session expires by a log entry, its ephemerals are deleted, and the client is notified (Z11, Z12)', async () => {
    await node.time.advance(5_900);
    expect(exists()).toBe(true);
    await node.time.advance(200);
    expect(exists()).toBe(false);
    expect(node.machine.tree.get('/e')).toBeUndefined();
    expect(client.last('closed')).toEqual({ expired: true });
    expect(client.ended).toBe('ended');
  });

  test('any message restarts the timeout', async () => {
    for (let i = 0; i < 4; i += 1) {
      await node.time.advance(4_000);
      await client.say(i % 2 === 0 ? ping : get(i, '/e'));
    }
    expect(exists()).toBe(true);
    await node.time.advance(6_100);
    expect(exists()).toBe(false);
  });

  test('the requested timeout is limited to the configured range', async () => {
    const short = await node.connect({ timeoutMs: 1 });
    const long = await node.connect({ timeoutMs: 10_000_000 });
    expect([short.last('connected')?.timeoutMs, long.last('connected')?.timeoutMs]).toEqual([100, 60_000]);
  });
});

describe('disconnect grace', () => {
  test('a session expires after the grace when its stream broke', async () => {
    await client.break();
    await node.time.advance(950);
    expect(exists()).toBe(true);
    await node.time.advance(150);
    expect(exists()).toBe(false);
  });

  test('an attach within the grace restores the full timeout', async () => {
    await client.break();
    await node.time.advance(900);
    const again = await node.connect({ resume: session() });
    expect(again.cases).toEqual(['connected']);
    await node.time.advance(5_900);
    expect(exists()).toBe(true);
  });

  test('an attach ends the previous stream of the session, whose later end does not start the grace', async () => {
    const again = await node.connect({ resume: session() });
    expect(client.ended).not.toBe('open');
    await client.break();
    await node.time.advance(3_000);
    expect(exists()).toBe(true);
    expect(again.ended).toBe('open');
  });

  test('a new session expires after the grace if its stream broke before Connected was sent', async () => {
    node.log.automatic = false;
    const hasty = await node.connect();
    await hasty.break();
    node.log.commitNext();
    await settled();
    node.log.automatic = true;
    expect(node.machine.tree.sessions.size).toBe(2);
    await client.say(ping);
    await node.time.advance(1_100);
    expect(node.machine.tree.sessions.size).toBe(1);
  });
});

describe('an attach during an expiry', () => {
  test('expiry first in the log: the client learns that its session has expired (row 27)', async () => {
    await client.break();
    node.log.automatic = false;
    await node.time.advance(1_100);
    const again = await node.connect({ resume: session() });
    expect(again.cases).toEqual([]);
    node.log.commitNext();
    node.log.commitNext();
    await settled();
    expect(again.last('refused')?.reason).toBe(3);
    expect(exists()).toBe(false);
  });

  test('attach first in the log: the session does not expire, although the attach is applied after the deadline', async () => {
    await client.break();
    node.log.automatic = false;
    await node.time.advance(900);
    const again = await node.connect({ resume: session() });
    await node.time.advance(2_000);
    while (node.log.commitNext()) await settled();
    expect(again.cases).toEqual(['connected']);
    expect(exists()).toBe(true);
  });

  test('a ping after the expiry was proposed receives no pong, only the end of the session (Z12)', async () => {
    node.log.automatic = false;
    await node.time.advance(6_100);
    await client.say(ping);
    expect(client.cases.filter((each) => each === 'pong')).toEqual([]);
    node.log.commitNext();
    await settled();
    expect(client.cases.at(-1)).toBe('closed');
  });

  test('an attach with the wrong password is rejected and does not affect the session', async () => {
    const wrong = await node.connect({ resume: { ...session(), password: new Uint8Array([1]) } });
    expect(wrong.last('refused')?.reason).toBe(3);
    expect(exists()).toBe(true);
  });
});

describe('leadership', () => {
  test('a new leader gives every session its full timeout (row 27)', async () => {
    await node.time.advance(5_500);
    node.log.loseLeadership();
    await settled();
    expect(client.ended).not.toBe('open');
    await node.time.advance(60_000);
    expect(exists()).toBe(true);
    node.log.gainLeadership();
    await node.time.advance(5_900);
    expect(exists()).toBe(true);
    await node.time.advance(200);
    expect(exists()).toBe(false);
  });

  test('a leader that was suspended extends all deadlines by that time', async () => {
    await node.time.advance(5_000);
    await node.time.stall(30_000);
    expect(exists()).toBe(true);
    await client.say(ping);
    await node.time.advance(5_000);
    expect(exists()).toBe(true);
  });

  test('a node that is not the leader rejects sessions', async () => {
    node.log.loseLeadership();
    const stream = await node.connect();
    expect(stream.last('refused')?.reason).toBe(1);
  });

  test('a client that has seen a later zxid than this cluster is rejected (Z9, row 30)', async () => {
    const stream = await node.connect({ resume: session(), lastZxid: 1_000 });
    expect(stream.cases).toEqual(['refused']);
    expect(stream.last('refused')?.reason).toBe(2);
  });
});
