import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Function;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/** The group and the topic of one script, which have the same name, and its clients. */
final class ShareStage implements AutoCloseable {
  static final Duration POLL = Duration.ofMillis(500);

  final Admin admin;
  final String name;
  final TopicPartition partition;
  final List<String> notes = new ArrayList<>();
  private final String servers;
  private final List<AutoCloseable> clients = new ArrayList<>();

  ShareStage(String servers, Admin admin, String name) {
    this.servers = servers;
    this.admin = admin;
    this.name = name;
    this.partition = new TopicPartition(name, 0);
  }

  @Override
  public void close() throws Exception {
    for (var client : clients) client.close();
  }

  void note(String step, Object result) {
    notes.add(step + " | " + String.valueOf(result).replace(name, "NAME").replace('\n', ' '));
  }

  static String outcome(Future<?> future) throws InterruptedException {
    try {
      future.get();
      return "ok";
    } catch (ExecutionException e) {
      return nameOf(e.getCause());
    }
  }

  static String nameOf(Throwable error) {
    return error == null ? "ok" : error.getClass().getSimpleName();
  }

  static void until(String what, Callable<Boolean> condition) throws Exception {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
    while (!condition.call()) {
      if (System.nanoTime() > end) throw new TimeoutException("waiting for " + what);
      Thread.sleep(100);
    }
  }

  /** Parses settings of the form `name=value`. */
  private static Map<String, String> parse(String... settings) {
    var parsed = new HashMap<String, String>();
    for (var setting : settings) parsed.put(setting.split("=")[0], setting.split("=")[1]);
    return parsed;
  }

  private Map<String, Object> clientSettings(String... settings) {
    var all = new HashMap<String, Object>(parse(settings));
    all.put("bootstrap.servers", servers);
    all.put("metric.reporters", "");
    return all;
  }

  void createTopic(String topic, int partitions, String... settings) throws Exception {
    short replicas = (short) admin.describeCluster().nodes().get().size();
    admin.createTopics(List.of(new NewTopic(topic, partitions, replicas).configs(parse(settings)))).all().get();
  }

  void configure(String... settings) throws Exception {
    configure(ConfigResource.Type.GROUP, settings);
  }

  void configure(ConfigResource.Type type, String... settings) throws Exception {
    var changes = new ArrayList<AlterConfigOp>();
    parse(settings).forEach((key, value) -> {
      changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET));
    });
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name), changes)).all().get();
  }

  /** The producer sends a batch only when it is flushed. */
  Producer<String, String> producer(String... settings) {
    var all = clientSettings(settings);
    all.put("linger.ms", 30_000);
    var producer = new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
    clients.add(producer);
    return producer;
  }

  /** Writes one batch, with a record for each letter of `keys`. */
  void send(Producer<String, String> producer, int partition, Long timestamp, String keys) throws Exception {
    var results = new ArrayList<Future<RecordMetadata>>();
    for (var key : keys.split("")) {
      var record = new ProducerRecord<>(name, partition, timestamp, key, "job " + key);
      record.headers().add("own", key.getBytes(StandardCharsets.UTF_8));
      results.add(producer.send(record));
    }
    producer.flush();
    for (var result : results) result.get();
  }

  void produce(String... batches) throws Exception {
    try (var producer = producer()) {
      for (var keys : batches) send(producer, 0, null, keys);
    }
  }

  Member member(String... settings) {
    var all = clientSettings(settings);
    all.putIfAbsent("group.id", name);
    var member = new Member(all);
    clients.add(member);
    member.subscribe(List.of(name));
    return member;
  }

  /** Reads partition 0 of a topic up to its end. */
  List<ConsumerRecord<String, String>> read(String topic) throws Exception {
    var records = new ArrayList<ConsumerRecord<String, String>>();
    var first = new TopicPartition(topic, 0);
    var settings = clientSettings("auto.offset.reset=earliest");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(first));
      long end = consumer.endOffsets(List.of(first)).get(first);
      until("the end of " + topic, () -> {
        consumer.poll(POLL).forEach(records::add);
        return consumer.position(first) >= end;
      });
    }
    return records;
  }

  String offsets() throws Exception {
    var result = admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec()));
    var info = result.partitionsToOffsetInfo(name).get().get(partition);
    return info == null ? "none" : "start " + info.startOffset() + " lag " + info.lag().orElse(-1L);
  }

  /** Polls until the lag is 0. No further record may arrive. */
  void finish(Member member) throws Exception {
    until("a lag of 0", () -> {
      if (!member.poll(POLL).isEmpty()) throw new IllegalStateException("further records arrived");
      return offsets().endsWith("lag 0");
    });
    note("at the end", offsets().replaceFirst("start \\d+ ", ""));
  }

  ShareGroupDescription describe() throws Exception {
    var options = new DescribeShareGroupsOptions().includeAuthorizedOperations(true);
    return admin.describeShareGroups(List.of(name), options).all().get().get(name);
  }

  static String contents(ConsumerRecord<String, String> record) {
    var parts = new ArrayList<>(List.of(record.key() + "=" + record.value()));
    record.headers().forEach(h -> parts.add(h.key() + ":" + new String(h.value(), StandardCharsets.UTF_8)));
    return String.join(", ", parts);
  }

  static final class Member extends KafkaShareConsumer<String, String> {
    /** The records of the last call of `take`. */
    final List<ConsumerRecord<String, String>> taken = new ArrayList<>();

    Member(Map<String, Object> settings) {
      super(settings, new StringDeserializer(), new StringDeserializer());
    }

    String take(int count) throws Exception {
      return take(count, key -> null);
    }

    /** Polls for at least `count` records. Returns the key, offset and delivery count of each, as in `a0#1`. */
    String take(int count, Function<String, AcknowledgeType> typeOfKey) throws Exception {
      taken.clear();
      until(count + " records", () -> {
        for (var record : poll(POLL)) {
          taken.add(record);
          var type = typeOfKey.apply(record.key());
          if (type != null) acknowledge(record, type);
        }
        return taken.size() >= count;
      });
      var deliveries = taken.stream().map(r -> r.key() + r.offset() + "#" + r.deliveryCount().orElseThrow());
      return String.join(" ", deliveries.sorted().toList());
    }

    List<String> commit() {
      return commitSync().values().stream().map(error -> nameOf(error.orElse(null))).toList();
    }
  }
}
