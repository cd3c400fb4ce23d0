/**
 * The tests that CI may skip. Any other skip fails its stage. A pattern matches `STAGE > FILE OR SUITE > TEST`.
 */
import type { Stage } from './gates.ts';
import { isInstalled } from './programs.ts';

/** Patterns, by the reason for the skip. */
type Skips = Readonly<Record<string, RegExp>>;

const onEveryMachine: Skips = {
  'no native module has this framing':
    /fallback-codecs\.test\.ts > 'snappy in the xerial framing'.*each other's output$/,
  'root has every permission': / > a missing permission is not-permitted$/,
  'PostgreSQL has this timeout from version 17': /migrations\.test\.ts > .*\b1[0-6]\b.*transaction_timeout$/,
  'PostgreSQL publishes these columns from version 18':
    /migrations\.test\.ts > .*\b1[0-7]\b.*can have generated columns/,
  'the test needs the enum types, publications or roles of PostgreSQL':
    /sql-(repairs|own-tables)\S+ > [^>]* in '(?!PostgreSQL).*(copy still has|would be published|may not take locks)$/,
  'SQLite has one writer and no privileges': /sql-fencing\S+ > fencing in 'SQLite'.*(stands still|missing privilege)/,
  'the workflow kind.yml runs the scenarios on such machines': / > kubernetes-\S+ > without cgroup v1$/,
  'Debian provides neither of them': /^deploy > aws-hosts > (Amazon Linux|Grafana)$/,
};

/** These tests need something that `.ci/run` cannot guarantee. The workflows provide all of it. */
const unlessStrict: Skips = {
  'clients and servers come from Maven Central, PyPI, npm, the Go proxy or conda-forge':
    /^(conformance|administration|failovers) > | > tests\/(package|connect|schema-registry|streams\/takeover)\b/,
  'earlier releases come from the history of the repository':
    / > tests\/(compatibility\/|processes\/(rolling-upgrade|shared-hosts|foreign-files))/,
  'faults need the permission to mount and to create namespaces':
    /^(\w+-)?chaos > | > tests\/(chaos\/|processes\/(developer-machine|handover|resource-limits|second-host|waiting))/,
  'a container may not create control groups': /\/(memory-limits\S+ > |interrupted-runs\S+ > namespaces)/,
  'a container may lack IPv6': /\/bind\.test\.ts > with IPv6/,
  'a sandbox may lack /dev/full': /\/(log-output|disk)\.system\.test\.ts > .*(full|space)/,
  'these parts need downloads, namespaces, IPv6 or loop devices':
    /^(deploy|aws|kubernetes) > (?!checks >|monitoring >)/,
};

export interface Machine {
  /** Whether the machine is meant to run every test, as in the workflows. */
  readonly isStrict: boolean;
  /** Whether the stage runs as root on Linux, and has all its programs. */
  readonly isPrepared: boolean;
}

export function machineFor({ programs = [] }: Stage): Machine {
  return {
    isStrict: process.env.NARU_CI_STRICT === 'true',
    isPrepared: process.platform === 'linux' && process.getuid?.() === 0 && programs.every(isInstalled),
  };
}

/** Returns the titles of the tests in a JUnit report that should not have been skipped. */
export function unexpectedSkips(stage: string, junit: string, { isStrict, isPrepared }: Machine): readonly string[] {
  if (!isStrict && !isPrepared) return [];
  const patterns = Object.values({ ...onEveryMachine, ...(!isStrict && unlessStrict) });
  const skipped = junit.matchAll(
    /<testcase classname="([^"]*)" name="([^"]*)"[^>]*>(?:(?!<testcase)[\s\S])*?<skipped/g,
  );
  // The turn of a search has its seed after the name.
  const stageName = stage.replace(/-\d+$/, '');
  return Array.from(skipped, ([, suite, name]) => unescaped(`${suite} > ${name}`)).filter(
    (title) => !patterns.some((pattern) => pattern.test(`${stageName} > ${title}`)),
  );
}

const entities: Readonly<Record<string, string>> = { amp: '&', apos: "'", gt: '>', lt: '<', quot: '"' };

function unescaped(xml: string): string {
  return xml.replace(/&#?(\w+);/g, (_, name) => entities[name] ?? String.fromCharCode(Number(name)));
}
