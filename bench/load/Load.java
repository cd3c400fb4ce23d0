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
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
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
    var sizes = new HashMap<String, Integer>();
    workload.forEach((name, text) -> sizes.put(name, Integer.valueOf((String) text)));
    int partitions = sizes.get("partitions");
    byte[] value = new byte[sizes.get("recordBytes")];
    new Random(1).nextBytes(value);
    while (producers.size() < sizes.get("producers"))
      producers.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
    forAllProducers(producer -> producer.partitionsFor(topic));
    // These records open the connections and wait for the leader of every partition.
    for (int i = 0; i < Math.max(partitions, 3 * producers.size()); i++)
      producers.get(i / 3 % producers.size()).send(new ProducerRecord<>(topic, i % partitions, null, value));
    producers.forEach(KafkaProducer::flush);
    int consumers = Math.min(partitions, sizes.get("consumers"));
    for (int first = 0; first < consumers; first++) {
      var share = new ArrayList<TopicPartition>();
      for (int i = first; i < partitions; i += consumers) share.add(new TopicPartition(topic, i));
      var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
      consumer.assign(share);
      share.forEach(consumer::position);
      spawn(() -> consume(consumer, (long) sizes.get("backlog") * share.size() / partitions));
    }
    spawn(() -> produce(topic, value, sizes.get("rate")));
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

  private void produce(String topic, byte[] value, int rate) {
    long start = System.nanoTime();
    for (long i = 0; !isStopped; i++) {
      long due = rate == 0 ? 0 : start + i * 1_000_000_000L / rate;
      while (rate > 0 && System.nanoTime() < due) LockSupport.parkNanos(1_000_000);
      var record = new ProducerRecord<>(topic, ("k" + i).getBytes(), value);
      producers.get((int) (i % producers.size())).send(record, (metadata, error) -> {
        if (error != null) failure = error;
        synchronized (this) {
          acknowledged++;
          if (rate > 0) latencies.add((System.nanoTime() - due) / 1_000);
        }
      });
    }
  }

  private void consume(KafkaConsumer<byte[], byte[]> consumer, long backlog) {
    try (consumer) {
      for (long left = 0; !isStopped; ) {
        if (backlog > 0 && left <= 0) {
          consumer.seekToBeginning(consumer.assignment());
          left = backlog;
        }
        int count = consumer.poll(Duration.ofMillis(100)).count();
        left -= count;
        synchronized (this) {
          consumed += count;
        }
      }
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
    forAllProducers(producer -> producer.close(Duration.ZERO));
    for (var thread : threads) thread.join();
  }
}
