import { withVariables } from '../ansible/manual.ts';
import type { Form, Results } from '../part.ts';
import type { Cluster } from './cluster.ts';

interface BadInput {
  readonly what: string;
  readonly inventory: (valid: string) => string;
  /** The message must name the cause and the fix. */
  readonly message: RegExp;
}

const variables = (values: Record<string, string | undefined>) => (valid: string) => withVariables(valid, values);

/**
 * These inputs are applied to hosts that are in use. The checksum is verified only for a version that the hosts do not
 * have yet.
 */
const badInputs: readonly BadInput[] = [
  {
    what: 'an even number of coordinators',
    inventory: (valid) => valid.replace(/(?<=\[coordinators\]\n).*\n/, ''),
    message: /coordinators.* 2 .*Use 3/s,
  },
  { what: 'no version', inventory: variables({ naru_version: undefined }), message: /Set naru_version/ },
  { what: 'no name for the cluster', inventory: variables({ cluster_name: undefined }), message: /Set cluster_name/ },
  {
    what: 'duplicate ids',
    inventory: (valid) => valid.replaceAll(/node_id=\d/g, 'node_id=1'),
    message: /ids? 1, 1.*node_id/s,
  },
  {
    what: "another cluster's data",
    inventory: variables({ cluster_name: 'other' }),
    message: /'naru'.*'other'.*cluster_name/s,
  },
  {
    what: 'a change back to plaintext',
    inventory: variables({ security: 'plaintext' }),
    message: /uses TLS and authentication.*Remove security=plaintext/s,
  },
  {
    what: 'a machine without the certificates',
    inventory: variables({ security_dir: '/nowhere' }),
    message: /\/nowhere is not on this machine.*security_dir/s,
  },
  {
    what: 'a wrong checksum',
    inventory: variables({
      naru_version: '99.0.0',
      naru_release: import.meta.filename,
      naru_release_sha256: '0'.repeat(64),
    }),
    message: /SHA-256.*naru_release_sha256/s,
  },
  {
    what: 'an old Node',
    inventory: variables({ node_included: 'false' }),
    message: /Node v18.*needs Node 24.*node_included/s,
  },
];

/** Each invalid input must stop the playbook before it changes anything on a host. */
export async function refuseBadInput(cluster: Cluster, form: Form, results: Results): Promise<void> {
  for (const host of cluster.hosts) {
    await host.ssh(
      'printf "#!/bin/sh\\necho v18.20.0\\n" > /usr/local/bin/node; chmod +x /usr/local/bin/node; touch /run/marked',
    );
  }
  for (const { what, inventory, message } of form === 'short' ? badInputs.slice(0, 1) : badInputs) {
    const { isGood, reason } = await cluster.refuse('site', inventory);
    results.check(`site.yml rejects ${what} and names the fix`, !isGood && message.test(reason), reason);
  }
  for (const host of cluster.hosts) {
    const { stdout } = await host.ssh('find /etc /usr/local /run/naru -newer /run/marked');
    results.check(`nothing was touched on ${host.name}`, stdout === '', stdout);
  }
}
