import { CertificateAuthority } from '@naru/runtime/certificates';
import { ApacheKafka } from '../../harness/apache-kafka.ts';
import { mavenClassPath } from '../../harness/installed.ts';
import { lockMs } from './worker.ts';

export const user = { username: 'alice', password: 'secret-of-the-test' };
/** The broker requires reauthentication after this time. */
export const reauthenticationMs = 4_000;
/** The CA of the broker and its clients. */
export const authority = new CertificateAuthority();

/** Starts one node of Apache Kafka with TLS and SASL listeners. Throws `Unavailable` if it cannot be installed. */
export async function startApacheBroker(version: string, settings = ''): Promise<ApacheKafka> {
  const own = authority.issue({ subject: [['CN', 'broker']], names: ['127.0.0.1'] });
  return ApacheKafka.start({
    classPath: await mavenClassPath(`broker-${version}`, [`org.apache.kafka:kafka_2.13:${version}`]),
    javaOptions: ['-Xmx512M', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'],
    nodes: 1,
    protocols: ['SSL', 'SASL_SSL'],
    properties: properties + settings,
    files: { 'broker.pem': `${own.key}\n${own.certificate}`, 'ca.pem': authority.certificate },
    formatArguments: ['--add-scram', `SCRAM-SHA-512=[name=${user.username},password=${user.password}]`],
  });
}

function jaas(mechanism: string, module: string, options = ''): string {
  return `listener.name.sasl_ssl.${mechanism}.sasl.jaas.config=org.apache.kafka.common.security.${module} required ${options};`;
}

const properties = `offsets.topic.replication.factor=1
offsets.topic.num.partitions=2
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=2
group.initial.rebalance.delay.ms=0
group.consumer.min.heartbeat.interval.ms=500
group.consumer.heartbeat.interval.ms=500
group.streams.min.heartbeat.interval.ms=500
group.streams.heartbeat.interval.ms=500
group.share.min.heartbeat.interval.ms=500
group.share.heartbeat.interval.ms=500
group.share.min.record.lock.duration.ms=${lockMs}
group.share.record.lock.duration.ms=${lockMs}
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
quota.window.num=3
controller.quota.window.num=3
log.cleaner.dedupe.buffer.size=4194304
ssl.keystore.type=PEM
ssl.keystore.location=broker.pem
ssl.truststore.type=PEM
ssl.truststore.location=ca.pem
listener.name.ssl.ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512,OAUTHBEARER
connections.max.reauth.ms=${reauthenticationMs}
${jaas('plain', 'plain.PlainLoginModule', `user_${user.username}="${user.password}"`)}
${jaas('scram-sha-512', 'scram.ScramLoginModule')}
${jaas('oauthbearer', 'oauthbearer.OAuthBearerLoginModule', 'unsecuredLoginStringClaim_sub="broker"')}
`;
