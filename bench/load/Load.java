import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Generates load with Kafka's client. It runs one command for each line of its input and answers with a line of JSON,
 * so that one warm JVM serves all measurements. `java-load.ts` sends the commands.
 */
public class Load {
  private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private final List<Long> latencies = new ArrayList<>();
  private final Map<String, Integer> sizes = new HashMap<>();
  private volatile long startNanos;
  private long acknowledged;
  private long consumed;
  private volatile boolean isStopped;
  private volatile Throwable failure;

  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    var load = new Load();
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ");
      try {
        if (words[0].equals("start")) (load = new Load()).start(words[1], decode(words[2]), decode(words[3]));
        if (words[0].equals("stop")) load.stop();
        System.out.println(words[0].equals("sample") ? load.sample() : "{}");
      } catch (Throwable error) {
        System.out.println(error.toString().replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  private static Map<String, Object> decode(String query) {
    var values = new HashMap<String, Object>();
    for (String pair : query.split("&")) {
      String[] parts = pair.split("=", 2);
      values.put(parts[0], URLDecoder.decode(parts[1], StandardCharsets.UTF_8));
    }
    return values;
  }

  private void start(String topic, Map<String, Object> workload, Map<String, Object> settings) throws Exception {
    workload.forEach((name, text) -> sizes.put(name, Integer.valueOf((String) text)));
    byte[][] values = values();
    if (sizes.get("producers") > 0) connectProducers(topic, settings, values[0]);
    int partitions = sizes.get("partitions");
    int consumers = Math.min(partitions, sizes.get("consumers"));
    for (int first = 0; first < consumers; first++) {
      var consumer = assignedConsumer(settings, topic, first, consumers);
      spawn(() -> consume(consumer, (long) sizes.get("backlog") * consumer.assignment().size() / partitions));
    }
    if (sizes.get("lagMs") > 0) {
      var consumer = assignedConsumer(settings, topic, 0, 1);
      spawn(() -> consumeLate(consumer, sizes.get("lagMs")));
    }
    joinGroups(topic, settings);
    if (!producers.isEmpty()) spawn(() -> produce(topic, values));
  }

  /** JSON values differ over 4 MiB, so that a batch does not compress better than real events do. */
  private byte[][] values() {
    var random = new Random(1);
    int size = sizes.get("jsonBytes");
    if (size == 0) {
      var value = new byte[sizes.get("recordBytes")];
      random.nextBytes(value);
      return new byte[][] {value};
    }
    var values = new byte[(4 << 20) / size][];
    for (int i = 0; i < values.length; i++) {
      var text = new StringBuilder("{\"customer\":" + random.nextInt(1_000_000) + ",\"items\":[");
      do text.append("{\"product\":" + random.nextInt(5_000) + ",\"cents\":" + random.nextInt(90_000) + "},");
      while (text.length() < size - 32);
      text.setCharAt(text.length() - 1, ']');
      values[i] = (text + " ".repeat(size - text.length() - 1) + "}").getBytes();
    }
    return values;
  }

  private void connectProducers(String topic, Map<String, Object> common, byte[] value) throws InterruptedException {
    boolean isTransactional = sizes.get("commitMs") >= 0;
    var settings = new HashMap<>(common);
    if (isTransactional) settings.put("transactional.id", topic);
    while (producers.size() < sizes.get("producers"))
      producers.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
    forAllProducers(producer -> producer.partitionsFor(topic));
    if (isTransactional) {
      producers.forEach(KafkaProducer::initTransactions);
      producers.forEach(KafkaProducer::beginTransaction);
    }
    // These records open the connections and wait for the leader of every partition.
    int partitions = sizes.get("partitions");
    for (int i = 0; i < Math.max(partitions, 3 * producers.size()); i++)
      producers.get(i / 3 % producers.size()).send(new ProducerRecord<>(topic, i % partitions, null, value));
    producers.forEach(KafkaProducer::flush);
  }

  private KafkaConsumer<byte[], byte[]> assignedConsumer(Map<String, Object> common, String topic, int first, int step) {
    var share = new ArrayList<TopicPartition>();
    for (int i = first; i < sizes.get("partitions"); i += step) share.add(new TopicPartition(topic, i));
    var settings = new HashMap<>(common);
    // A consumer that retention has overtaken fails the run, instead of skipping records.
    settings.put("auto.offset.reset", "none");
    var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    consumer.assign(share);
    consumer.seekToEnd(share);
    share.forEach(consumer::position);
    return consumer;
  }

  private void joinGroups(String topic, Map<String, Object> common) throws InterruptedException {
    var joined = new CountDownLatch(sizes.get("groups"));
    for (int group = 0; group < sizes.get("groups"); group++) {
      var settings = new HashMap<>(common);
      settings.putAll(Map.of("group.id", topic + "-" + group, "isolation.level", "read_committed"));
      spawn(() -> {
        var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(topic));
        while (!isStopped && consumer.assignment().isEmpty()) consumer.poll(Duration.ofMillis(20));
        consumer.assignment().forEach(consumer::position);
        joined.countDown();
        consume(consumer, 0);
      });
    }
    if (!joined.await(2, TimeUnit.MINUTES)) throw new IllegalStateException("a group has no assignment: " + failure);
  }

  /** One after the other, 200 producers would wait for longer than a run lasts. */
  private void forAllProducers(Consumer<KafkaProducer<byte[], byte[]>> work) throws InterruptedException {
    for (var thread : producers.stream().map(producer -> spawn(() -> work.accept(producer))).toList()) thread.join();
  }

  private Thread spawn(Runnable work) {
    var thread = new Thread(work);
    thread.setUncaughtExceptionHandler((ended, error) -> failure = error);
    threads.add(thread);
    thread.start();
    return thread;
  }

  private long dueNanos(long index, int rate) {
    return startNanos + index * 1_000_000_000L / rate;
  }

  private void produce(String topic, byte[][] values) {
    int rate = sizes.get("rate");
    long commitNanos = 1_000_000L * sizes.get("commitMs");
    boolean measuresLatency = rate > 0 && sizes.get("groups") == 0;
    startNanos = System.nanoTime();
    long committedNanos = startNanos;
    for (long i = 0; !isStopped; i++) {
      long due = rate == 0 ? 0 : dueNanos(i, rate);
      while (rate > 0 && System.nanoTime() < due) LockSupport.parkNanos(1_000_000);
      var record = new ProducerRecord<>(topic, ("k" + i).getBytes(), values[(int) (i % values.length)]);
      var producer = producers.get((int) (i % producers.size()));
      producer.send(record, (metadata, error) -> {
        if (error != null) failure = error;
        synchronized (this) {
          acknowledged++;
          if (measuresLatency) latencies.add((System.nanoTime() - due) / 1_000);
        }
      });
      if (commitNanos >= 0 && System.nanoTime() - committedNanos >= commitNanos) {
        producer.commitTransaction();
        producer.beginTransaction();
        committedNanos = System.nanoTime();
      }
    }
  }

  private void consume(KafkaConsumer<byte[], byte[]> consumer, long backlog) {
    try (consumer) {
      for (long left = 0; !isStopped; ) {
        if (backlog > 0 && left <= 0) {
          consumer.seekToBeginning(consumer.assignment());
          left = backlog;
        }
        var records = consumer.poll(Duration.ofMillis(100));
        left -= records.count();
        count(records);
      }
    }
  }

  private void consumeLate(KafkaConsumer<byte[], byte[]> consumer, int lagMs) {
    try (consumer) {
      while (!isStopped) {
        var records = consumer.poll(Duration.ofMillis(100));
        for (var record : records)
          while (!isStopped && System.currentTimeMillis() < record.timestamp() + lagMs) LockSupport.parkNanos(50_000_000);
        count(records);
      }
    }
  }

  /** The key of a record is its number, from which a member of a group knows when the record was due. */
  private synchronized void count(ConsumerRecords<byte[], byte[]> records) {
    consumed += records.count();
    int rate = sizes.get("rate");
    if (rate == 0 || sizes.get("groups") == 0) return;
    for (var record : records) {
      if (record.key() == null) continue;
      long index = Long.parseLong(new String(record.key()).substring(1));
      latencies.add((System.nanoTime() - dueNanos(index, rate)) / 1_000);
    }
  }

  private synchronized String sample() throws Throwable {
    if (failure != null) throw failure;
    var json = "{\"acknowledged\":" + acknowledged + ",\"consumed\":" + consumed + ",\"latencies\":" + latencies + "}";
    acknowledged = consumed = 0;
    latencies.clear();
    return json;
  }

  /** Discards the buffered records, which an overloaded cluster would need many seconds for. */
  private void stop() throws InterruptedException {
    isStopped = true;
    // A commit that its producer's close interrupts would wait for `max.block.ms`.
    if (sizes.get("commitMs") >= 0) for (var thread : threads) thread.join();
    forAllProducers(producer -> producer.close(Duration.ZERO));
    for (var thread : threads) thread.join();
  }
}
