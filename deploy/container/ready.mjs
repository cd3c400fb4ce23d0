// The image's health check. Queries /readyz of the node in this container and prints the response. The HTTP port is
// 9404 for a broker and 9405 for a coordinator, unless HTTP_PORT or KAFKA_METRICS_PORT is set.
const configured = process.env.HTTP_PORT || process.env.KAFKA_METRICS_PORT;
const ports = configured ? [configured] : [9404, 9405];
const responses = await Promise.all(ports.map(request));
const response = responses.find((each) => each !== undefined);
console.log(response?.text.trim() ?? `no response on port ${ports.join(' or ')}: is metrics.port set?`);
process.exitCode = response?.ok ? 0 : 1;

async function request(port) {
  try {
    const reply = await fetch(`http://127.0.0.1:${port}/readyz`, { signal: AbortSignal.timeout(4_000) });
    return { ok: reply.ok, text: await reply.text() };
  } catch {
    return undefined;
  }
}
