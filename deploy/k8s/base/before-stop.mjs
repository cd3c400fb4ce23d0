// The preStop hook of every pod: node before-stop.mjs HTTP-PORT SECONDS
// The node keeps running until it is safe to stop, but for at most SECONDS, because a hook cannot cancel the deletion of
// its pod. `naru kubernetes rollout` waits before it deletes a pod.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

const [port, seconds] = process.argv.slice(2);
const node = `http://127.0.0.1:${port}`;
const end = Date.now() + seconds * 1000;
const pauseMs = 2_000;
/** A secured broker writes its token to its data directory, `log.dirs` in broker.properties. */
const tokenFile = process.env.ADMIN_TOKEN_FILE ?? '/data/broker/admin.token';
/** The operator creates this file before stopping all pods, when no stop is safe. It disappears with the pod. */
const clusterStopFile = '/dev/shm/cluster-stops';

const reason = await waitUntilSafeToStop();
if (existsSync(clusterStopFile)) log('not waiting, because the whole cluster stops');
else if (reason === undefined) await moveLeadersAway();
else log(`stopping after ${seconds} seconds, although it is not safe: ${reason}`);

/** Returns undefined when the node is safe to stop, or the reasons why it is not when the time has run out. */
async function waitUntilSafeToStop() {
  // A node that has not started serves nothing, and may be waiting for a corrected setting.
  if ((await request('GET', '/startupz', 5_000, { accept: 'application/json' }))?.status === 503) return undefined;
  for (let logged; !existsSync(clusterStopFile); ) {
    const response = await request('GET', '/v1/can-restart', 10_000, authorization());
    // There is no reason to wait for a node that does not respond.
    if (response?.status !== 503) return undefined;
    const text = response.body.reasons.join('; ');
    if (text !== logged) log(`waiting until it is safe to stop: ${text}`);
    logged = text;
    if (Date.now() + pauseMs > end) return text;
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
  return undefined;
}

/** A coordinator responds with 404. The remaining coordinators elect a new leader when it stops. */
async function moveLeadersAway() {
  const response = await request('PUT', '/v1/maintenance', 30_000, authorization());
  if (response?.status === 401) log(`the shutdown will move the leaders: no valid token in ${tokenFile}`);
  if (response?.status === 503) log(`stopping while still leading: ${response.body.remaining.join('; ')}`);
}

function authorization() {
  try {
    return { authorization: `Bearer ${readFileSync(tokenFile, 'utf8').trim()}` };
  } catch {
    return {};
  }
}

async function request(method, path, timeoutMs, headers = {}) {
  try {
    const reply = await fetch(node + path, { method, headers, signal: AbortSignal.timeout(timeoutMs) });
    return { status: reply.status, body: reply.status === 503 ? await reply.json() : undefined };
  } catch {
    return undefined;
  }
}

/** Writes to the log of the container, whose first process is the node. */
function log(text) {
  try {
    writeFileSync('/proc/1/fd/2', `before-stop: ${text}\n`);
  } catch {
    console.error(text);
  }
}
