import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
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
  private static final int PARTITIONS = 3;

  public static void main(String[] args) throws Exception {
    var batching = producer(args[0], Map.of("batch.size", 131_072, "linger.ms", 5));
    var standard = producer(args[0], Map.of());
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ");
      int[] numbers = Arrays.stream(words).skip(2).mapToInt(Integer::parseInt).toArray();
      double[] latencies = {};
      switch (words[0]) {
        case "produce" -> produce(batching, words[1], numbers[0], numbers[1]);
        case "paced" -> latencies = producePaced(standard, words[1], numbers[0], numbers[1], numbers[2]);
        case "consume" -> consume(args[0], words[1], numbers[0]);
        default -> throw new IllegalArgumentException(line);
      }
      System.out.println(Arrays.toString(latencies));
    }
  }

  private static KafkaProducer<byte[], byte[]> producer(String servers, Map<String, Object> more) {
    var settings = new HashMap<String, Object>(more);
    settings.putAll(Map.of("bootstrap.servers", servers, "acks", "all"));
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  private static void produce(KafkaProducer<byte[], byte[]> producer, String topic, int records, int bytes) {
    var record = new ProducerRecord<byte[], byte[]>(topic, new byte[bytes]);
    for (int i = 0; i < records; i++) producer.send(record, (metadata, error) -> exitOn(error));
    producer.flush();
  }

  /** Returns the milliseconds from the time when each record was due to its acknowledgement. */
  private static double[] producePaced(
      KafkaProducer<byte[], byte[]> producer, String topic, int records, int bytes, int perSecond) {
    var record = new ProducerRecord<byte[], byte[]>(topic, new byte[bytes]);
    double[] latencies = new double[records];
    long start = System.nanoTime();
    for (int i = 0; i < records; i++) {
      int index = i;
      long due = start + i * 1_000_000_000L / perSecond;
      while (System.nanoTime() < due) LockSupport.parkNanos(1_000_000);
      producer.send(record, (metadata, error) -> {
        exitOn(error);
        latencies[index] = (System.nanoTime() - due) / 1e6;
      });
    }
    producer.flush();
    return latencies;
  }

  private static void consume(String servers, String topic, int records) {
    Map<String, Object> settings = Map.of("bootstrap.servers", servers, "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(IntStream.range(0, PARTITIONS).mapToObj(i -> new TopicPartition(topic, i)).toList());
      for (int received = 0; received < records; ) {
        int count = consumer.poll(Duration.ofSeconds(30)).count();
        if (count == 0) throw new IllegalStateException("only " + received + " of " + records + " records arrived");
        received += count;
      }
    }
  }

  private static void exitOn(Exception error) {
    if (error == null) return;
    System.err.println(error);
    Runtime.getRuntime().halt(1);
  }
}
