/**
 * Command lines as people type them. The test runs them in this order in a shell, in a folder with `bin/` and with
 * `bin/` in the PATH. It replaces only `/usr/local/kafka` and the addresses: `localhost:9092`, `:9092` and
 * `peter-kafka01.foo.bar:9092` are the first broker, `localhost:9093` the second, and `localhost:2181` the coordinator.
 * `localhost:2182` is a coordinator that is down.
 */
export interface CommandLine {
  readonly line: string;
  /** What the source has instead, if the line was corrected. Placeholders for names and addresses are filled in. */
  readonly typo?: string;
  readonly input?: string;
  /** Must match standard output followed by standard error. */
  readonly prints: RegExp;
  readonly status?: number;
  /** The command runs until Ctrl-C, which the test sends when the output matches. */
  readonly isEndless?: true;
  /** The command prints only new records, so the test sends records to this topic while the command runs. */
  readonly feed?: string;
}

const silent = /^$/;

/** The commands of an introduction to Kafka, including the older forms with ZooKeeper. */
export const introduction: readonly CommandLine[] = [
  {
    line: 'export KAFKA_HEAP_OPTS="-Xmx400m -Xms400m"; echo $KAFKA_HEAP_OPTS; bin/kafka-topics.sh --version',
    typo: 'one of two echo commands has KAFKA_HEAPS_OPTS',
    prints: /^-Xmx400m -Xms400m\n\d+\.\d+/,
  },
  {
    line: '/usr/local/kafka/bin/kafka-topics.sh --bootstrap-server peter-kafka01.foo.bar:9092 --create --topic peter-overview01 --partitions 1 --replication-factor 3',
    typo: 'kafka-console-consumer.sh',
    prints: /^Created topic peter-overview01\.\n$/,
  },
  {
    line: '/usr/local/kafka/bin/kafka-console-producer.sh --bootstrap-server peter-kafka01.foo.bar:9092 --topic peter-overview01',
    input: 'First message\n',
    prints: silent,
  },
  {
    line: '/usr/local/kafka/bin/kafka-console-consumer.sh --bootstrap-server peter-kafka01.foo.bar:9092 --topic peter-overview01',
    feed: 'peter-overview01',
    isEndless: true,
    prints: /^fed\n/,
  },
  {
    line: 'bin/kafka-topics.sh --create --bootstrap-server localhost:9092 localhost:9093 --topic plain',
    typo: '--topics',
    prints: /^Created topic plain\.\n.*separate the addresses with commas/,
  },
  {
    line: 'bin/kafka-topics.sh --create --bootstrap-server localhost:9092 localhost:9093 --partitions 3 --replication-factor 1 --config retention.ms=172800000 --topic hello',
    typo: '--topics',
    prints: /^Created topic hello\.\n/,
  },
  {
    line: 'bin/kafka-topics.sh --bootstrap-server localhost:9092 --list',
    prints: /^hello\npeter-overview01\nplain\n$/,
  },
  {
    line: 'bin/kafka-topics.sh --bootstrap-server localhost:9092 --describe --topic hello',
    prints: /PartitionCount: 3\tReplicationFactor: 1\tConfigs: retention.ms=172800000\n/,
  },
  {
    line: 'bin/kafka-topics.sh --bootstrap-server localhost:9092 --topic hello --alter --partitions 4',
    prints: /^Topic hello has 4 partitions\.\n$/,
  },
  {
    line: 'bin/kafka-configs.sh --bootstrap-server localhost:9092 --entity-type topics --entity-name hello --alter --add-config retention.ms=86400000',
    typo: '-- all-config',
    prints: /^Completed updating config for topic hello\.\n$/,
  },
  {
    line: 'bin/kafka-console-producer.sh --bootstrap-server localhost:9092 --topic plain',
    input: 'one\n',
    prints: silent,
  },
  {
    line: 'bin/kafka-console-producer.sh --bootstrap-server localhost:9092 --topic plain --property "parse.key=true" --property "key.separator=:"',
    input: 'abc1:ppp123\n',
    prints: silent,
  },
  {
    line: 'bin/kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic plain --from-beginning',
    isEndless: true,
    prints: /^one\nppp123\n/,
  },
  {
    line: 'bin/kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic plain --property print.key=true --property key.separator="-" --group hello-group --from-beginning',
    isEndless: true,
    prints: /^null-one\nabc1-ppp123\n/,
  },
  {
    line: 'bin/kafka-consumer-groups.sh --bootstrap-server localhost:9092 --list',
    typo: 'kafka-console-consumer-groups.sh',
    prints: /^hello-group\n$/,
  },
  {
    line: 'bin/kafka-consumer-groups.sh --bootstrap-server localhost:9092 --group hello-group --describe',
    typo: 'kafka-console-consumer-groups.sh',
    prints: /hello-group +plain +0 +2 +2 +0 /,
  },
  {
    line: 'bin/kafka-verifiable-producer.sh --bootstrap-server localhost:9092 --max-messages 10 --topic verify-test',
    prints: /"sent":10,"acked":10/,
  },
  {
    line: 'bin/kafka-verifiable-consumer.sh --bootstrap-server localhost:9092 --topic verify-test --group-id test-group',
    isEndless: true,
    prints: /"maxOffset":9/,
  },
  {
    line: `echo '{"partitions":[{"topic":"verify-test","partition":0,"offset":5}],"version":1}' > delete.json; bin/kafka-delete-records.sh --bootstrap-server localhost:9092 --offset-json-file delete.json`,
    prints: /partition: verify-test-0\tlow_watermark: 5\nDeleting up to 5 records of verify-test\.\n$/,
  },
  {
    line: 'kafka-topics --zookeeper localhost:2181 --create --topic first-test --partitions 3 --replication-factor 1',
    prints: /^Created topic first-test\.\n$/,
  },
  {
    line: 'kafka-topics --zookeeper localhost:2181 --describe --topic first-test',
    prints: /Topic: first-test\tPartition: 2\tLeader: \d\tReplicas: \d\tIsr: \d/,
  },
  { line: 'kafka-console-producer --broker-list localhost:9092 --topic first-test', input: 'Hello\n', prints: silent },
  {
    line: 'kafka-console-consumer --bootstrap-server localhost:9092 --topic first-test',
    feed: 'first-test',
    isEndless: true,
    prints: /^fed\n/,
  },
  // The introduction names this tool without any arguments.
  { line: 'kafka-reassign-partitions --zookeeper localhost:2181 --list', prints: /^No partition reassignments found/ },
];

/** The other lines of the introduction, by the reason why the test does not run them. */
export const notRun: Readonly<Record<string, readonly string[]>> = {
  'installs or unpacks Java, Kafka or other software': [
    'sudo amazon-linux-extras install -y ansible2',
    'sudo yum install -y git',
    'git clone https://github.com/onlybooks/kafka2',
    'cd ~/kafka2/chapter2/ansible-book',
    'sudo yum install -y java-1.8.0-openjdk-devel.x86_64',
    'java -version',
    'wget https://archive.apache.org/dist/kafka/2.5.0/kafka_2.12-2.5.0.tgz',
    'tar xvf kafka_2.12-2.5.0.tgz',
    'cd kafka_2.12-2.5.0',
    'sudo rpm --import https://packages.confluent.io/rpm/5.0/archive.key',
    'yum clean all',
    'sudo yum install confluent-platform-oss-2.11',
  ],
  'needs hosts to deploy to; tests/deploy runs the playbooks': ['ansible-playbook -i hosts zookeeper.yml'],
  "starts a service of Confluent's packages; the test starts its nodes with the scripts that these services run": [
    'sudo systemctl start confluent-zookeeper',
    'sudo systemctl start confluent-kafka',
  ],
  "changes the user's own files": ['vim ~/.bashrc', 'source ~/.bashrc'],
  'inspects JMX, which only Java has; Naru serves its metrics on metrics.port': [
    'cat /usr/local/kafka/config/jmx',
    'netstat -ntl | grep 9999',
  ],
  'sets up Docker, Prometheus or Grafana': [
    'sudo amazon-linux-extras install -y docker',
    'sudo service docker start',
    'sudo usermod -a -G docker ec2-user',
    'sudo chkconfig docker on',
    'sudo reboot',
    'sudo systemctl status docker',
    'sudo mkdir -p /etc/prometheus',
    'sudo cp kafka2/chapter7/prometheus.yml /etc/prometheus/',
    'sudo docker run -d --network host -p 9090:9090 -v /etc/prometheus/prometheus.yml:/etc/prometheus/prometheus.yml --name prometheus prom/prometheus',
    'sudo docker run -d --network host -p 3000:3000 --name grafana grafana/grafana:7.3.7',
  ],
};

/** Forms from tutorials for Kafka 0.8 to 4, and common mistakes. */
export const tutorials: readonly CommandLine[] = [
  {
    line: 'kafka-topics -bootstrap-server :9092 -create -topic one-dash -partitions 1',
    prints: /^Created topic one-dash\.\n$/,
  },
  {
    line: 'kafka-topics --bootstrap-server localhost:2181 --list',
    status: 1,
    prints: /is a coordinator, not a broker; use --bootstrap-server localhost:\d+ or --zookeeper localhost:\d+\n$/,
  },
  {
    line: 'kafka-console-producer --bootstrap-server PLAINTEXT://localhost:9092 --topic new',
    input: 'x\n',
    prints: /^topic new did not exist, and the broker created it\n$/,
  },
  {
    line: 'kafka-console-consumer --zookeeper localhost:2181/kafka --topic newer --timeout-ms 1',
    prints: /the chroot \/kafka has no effect.*\ntopic newer did not exist, and the broker created it\n/,
  },
  {
    line: 'kafka-topics --zookeeper localhost:2182,localhost:2181 --alter --topic new,newer --config max.message.bytes=128000',
    prints: /^Updated config for topic new\.\nUpdated config for topic newer\.\n$/,
  },
  {
    line: 'kafka-configs --zookeeper localhost:2181 -entity-type topics --entity-name new --describe',
    prints: /max\.message\.bytes=128000/,
  },
  {
    line: "kafka-console-consumer --new-consumer --bootstrap-server localhost:9092 --whitelist 'new|newer' --from-beginning --max-messages 1",
    prints: /^x\n--new-consumer has no effect/,
  },
  {
    line: 'kafka-run-class.sh kafka.tools.GetOffsetShell --broker-list localhost:9092 --topic hello --time -1',
    prints: /^hello:0:0\nhello:1:0\nhello:2:0\nhello:3:0\n$/,
  },
  {
    line: 'echo bootstrap.servers=localhost:2182 > other.properties; kafka-console-consumer --bootstrap-server localhost:9092 --consumer.config other.properties --topic new --from-beginning --max-messages 1',
    prints: /^x\nProcessed a total of 1 messages\n$/,
  },
  { line: 'kafka-preferred-replica-election.sh --zookeeper localhost:2181', prints: silent },
  {
    line: 'kafka-producer-perf-test.sh --topic perf --num-records 10 --warmup-records 4 --record-size 10 --throughput -1 --print-metrics --producer-props acks=1 bootstrap.servers=localhost:9092',
    prints: /^10 records sent.*\n6 steady state records sent.*\n\nMetric Name/,
  },
];
