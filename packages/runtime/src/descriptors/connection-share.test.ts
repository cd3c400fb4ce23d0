import { expect, test } from 'vitest';
import { type AdmitConnection, ConnectionShare } from './connection-share.ts';
import { sharesOf } from './descriptor-budget.ts';

function connect(admit: AdmitConnection, isIdle: boolean) {
  const state = { isClosed: false };
  const close = (): void => {
    state.isClosed = true;
  };
  return { state, release: admit({ isIdle: () => isIdle, close }) };
}

test('a new connection replaces the oldest idle connection, and is rejected if none is idle', () => {
  let shortages = 0;
  const share = new ConnectionShare(
    () => 10,
    () => shortages++,
  );
  const port = share.addPort();
  const open = Array.from({ length: 10 }, (_, i) => connect(port, i === 3 || i === 7));
  connect(port, false);
  expect(open.findIndex(({ state }) => state.isClosed)).toBe(3);
  open[3]?.release?.();
  connect(port, false);
  expect(connect(port, false)).toEqual({ state: { isClosed: true }, release: undefined });
  expect([share.count, shortages]).toEqual([10, 3]);
  open[0]?.release?.();
  expect(connect(port, false).state.isClosed).toBe(false);
});

test('a port accepts a few connections although another port has used up the share', () => {
  const share = new ConnectionShare(
    () => 10,
    () => {},
  );
  const [clients, peers] = [share.addPort(), share.addPort()];
  for (let i = 0; i < 20; i++) connect(clients, false);
  const accepted = Array.from({ length: 20 }, () => connect(peers, false)).filter(({ state }) => !state.isClosed);
  expect(accepted).toHaveLength(8);
});

test.each([128, 256, 1_024, 20_000, 1_048_576])('the shares of a limit of %i leave a reserve', (limit) => {
  const { files, clients, peers, http } = sharesOf(limit);
  expect(limit - files - clients - peers - http).toBeGreaterThanOrEqual(64);
  expect(clients).toBeGreaterThanOrEqual(16);
});
