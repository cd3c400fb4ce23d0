import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Measures transactions with Kafka's client, and prints the figures as JSON. For any new cluster of three brokers:
 *
 * java -cp "$KAFKA/libs/*" bench/kafka/TransactionLoad.java BOOTSTRAP_SERVERS
 */
public class TransactionLoad {
  private static final int BROKERS = 3;
  private static final int PARTITIONS = 3;
  private static final int EVERY_MS = 100;
  private static final int TURN_MS = 2_000;
  private static final byte[] SMALL = new byte[1];
  private static final ExecutorService THREADS = Executors.newCachedThreadPool();
  private static final AtomicReference<Exception> FAILURE = new AtomicReference<>();
  private static final Callback CHECKED = (metadata, error) -> FAILURE.compareAndSet(null, error);

  private static String servers;

  public static void main(String[] args) {
    servers = args[0];
    try {
      createTopics(List.of("many", "single", "read", "paced", "others", "bulk"));
      // The run with many producers is first and longer, so that it warms up the brokers' JIT compiler.
      double many = commitRate("many", 100, 14_000);
      double single = commitRate("single", 1, 1_000);
      double visibleMs = untilVisible();
      double[] othersMs = latencyOfOthers();
      double share = shareOfThroughput();
      if (FAILURE.get() != null) throw FAILURE.get();
      System.out.printf("{\"single\":%s,\"many\":%s,\"visibleMs\":%s,\"besidePlainMs\":%s,\"besideTransactionsMs\":%s,"
          + "\"share\":%s}%n", single, many, visibleMs, othersMs[0], othersMs[1], share);
      System.exit(0);
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  private static void createTopics(List<String> names) throws Exception {
    var configs = Map.of("min.insync.replicas", "2", "retention.bytes", "200000000", "segment.bytes", "100000000");
    try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", servers))) {
      for (int i = 0; i < 600 && admin.describeCluster().nodes().get().size() < BROKERS; i++) Thread.sleep(100);
      var topics = names.stream().map(name -> new NewTopic(name, PARTITIONS, (short) BROKERS).configs(configs));
      admin.createTopics(topics.toList()).all().get();
    }
  }

  /** Returns single-record transactions per second. Each producer commits continuously. */
  private static double commitRate(String topic, int count, int ignoredMs) throws Exception {
    int measuredMs = 5_000;
    var producers = inThreads(count, i -> {
      var producer = producer(topic + "-" + i, Map.of("buffer.memory", 1_000_000L));
      commitOne(producer, topic);
      return producer;
    });
    double fromMs = nowMs() + ignoredMs;
    var commits = inThreads(count, i -> {
      int counted = 0;
      try (var producer = producers.get(i)) {
        for (;;) {
          commitOne(producer, topic);
          double atMs = nowMs() - fromMs;
          if (atMs >= measuredMs) return counted;
          if (atMs >= 0) counted++;
        }
      }
    });
    return commits.stream().mapToInt(Integer::intValue).sum() * 1_000.0 / measuredMs;
  }

  /** The p99 of the time from the commit response until a read_committed consumer receives the record. */
  private static double untilVisible() throws Exception {
    var arrivals = new LinkedBlockingQueue<Double>();
    var isOver = new AtomicBoolean();
    Future<?> reading = THREADS.submit(() -> read(arrivals, isOver));
    List<Double> delays = new ArrayList<>();
    try (var producer = producer("read", Map.of())) {
      for (int i = 0; i < 330; i++) {
        commitOne(producer, "read");
        double committedMs = nowMs();
        Double arrivedMs = arrivals.poll(30, TimeUnit.SECONDS);
        if (arrivedMs == null) throw new IllegalStateException("a committed record has not arrived");
        // The first transactions are the warm-up. A record can arrive before the commit response.
        if (i >= 30) delays.add(Math.max(0, arrivedMs - committedMs));
      }
    }
    isOver.set(true);
    reading.get();
    return quantile(delays, 0.99);
  }

  private static void read(Collection<Double> arrivals, AtomicBoolean isOver) {
    Map<String, Object> settings =
        Map.of("bootstrap.servers", servers, "isolation.level", "read_committed", "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(consumer.partitionsFor("read").stream().map(p -> new TopicPartition("read", p.partition())).toList());
      while (!isOver.get()) consumer.poll(Duration.ofMillis(100)).forEach(record -> arrivals.add(nowMs()));
    }
  }

  /** The p99 of a producer beside five others, in the turns with plain writes and in those with transactions. */
  private static double[] latencyOfOthers() throws Exception {
    int producers = 5;
    int ignoredTurns = 2;
    int turns = 10;
    List<Collection<Double>> latencies = List.of(new ConcurrentLinkedQueue<>(), new ConcurrentLinkedQueue<>());
    double startMs = nowMs();
    var load = THREADS.submit(() -> inThreads(producers, i -> {
      try (var plain = producer(null, Map.of()); var transactional = producer("paced-" + i, Map.of())) {
        for (int atMs = i * EVERY_MS / producers; atMs < turns * TURN_MS; atMs += EVERY_MS) {
          if (!sleepUntil(startMs + atMs)) continue;
          if (atMs / TURN_MS % 2 == 0) plain.send(new ProducerRecord<>("paced", SMALL)).get();
          else commitOne(transactional, "paced");
        }
      }
      return i;
    }));
    try (var producer = producer(null, Map.of())) {
      for (int atMs = 0; atMs < turns * TURN_MS; atMs += 5) {
        double dueMs = startMs + atMs;
        // The last transactions of a turn are completed at the start of the next one.
        boolean counts = atMs >= ignoredTurns * TURN_MS && atMs % TURN_MS >= 300;
        var ofTurn = latencies.get(atMs / TURN_MS % 2);
        sleepUntil(dueMs);
        producer.send(new ProducerRecord<>("others", new byte[100]), (metadata, error) -> {
          CHECKED.onCompletion(metadata, error);
          if (counts) ofTurn.add(nowMs() - dueMs);
        });
      }
    }
    load.get();
    return new double[] {quantile(latencies.get(0), 0.99), quantile(latencies.get(1), 0.99)};
  }

  /** The throughput with a commit every 100 ms as a share of that without transactions: the median of three turns. */
  private static double shareOfThroughput() {
    Map<String, Object> settings = Map.of("batch.size", 131_072, "linger.ms", 5);
    List<Double> shares = new ArrayList<>();
    try (var plain = producer(null, settings); var transactional = producer("bulk", settings)) {
      for (int round = 0; round <= 3; round++) {
        double without = writeRate(plain, false);
        double with = writeRate(transactional, true);
        // The first round warms up.
        if (round > 0) shares.add(with / without);
      }
    }
    return quantile(shares, 0.5);
  }

  private static double writeRate(KafkaProducer<byte[], byte[]> producer, boolean isTransactional) {
    var record = new ProducerRecord<byte[], byte[]>("bulk", new byte[1_024]);
    double startMs = nowMs();
    int sent = 0;
    while (nowMs() < startMs + TURN_MS) {
      if (isTransactional) producer.beginTransaction();
      for (double untilMs = nowMs() + EVERY_MS; nowMs() < untilMs; sent++) producer.send(record, CHECKED);
      if (isTransactional) producer.commitTransaction();
    }
    producer.flush();
    return sent / (nowMs() - startMs);
  }

  private static KafkaProducer<byte[], byte[]> producer(String transactionalId, Map<String, Object> more) {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", servers, "linger.ms", 0));
    settings.putAll(more);
    if (transactionalId != null) settings.put("transactional.id", transactionalId);
    var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    if (transactionalId != null) producer.initTransactions();
    return producer;
  }

  private static void commitOne(KafkaProducer<byte[], byte[]> producer, String topic) throws Exception {
    producer.beginTransaction();
    // The client looks for unsent records outside of its lock, so its EndTxn could overtake one that is not awaited.
    producer.send(new ProducerRecord<>(topic, SMALL)).get();
    producer.commitTransaction();
  }

  private interface Work<T> {
    T run(int index) throws Exception;
  }

  private static <T> List<T> inThreads(int count, Work<T> work) throws Exception {
    List<Callable<T>> tasks = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      int index = i;
      tasks.add(() -> work.run(index));
    }
    List<T> results = new ArrayList<>();
    for (Future<T> done : THREADS.invokeAll(tasks)) results.add(done.get());
    return results;
  }

  /** Returns false if that moment has passed. */
  private static boolean sleepUntil(double atMs) throws InterruptedException {
    double leftMs = atMs - nowMs();
    TimeUnit.MICROSECONDS.sleep((long) (leftMs * 1_000));
    return leftMs > 0;
  }

  private static double quantile(Collection<Double> values, double q) {
    return values.stream().sorted().toList().get((int) (values.size() * q));
  }

  private static double nowMs() {
    return System.nanoTime() / 1e6;
  }
}
