// The operations of Kafka's Java client that the survey times. java-client.ts names them and gives their sizes.
import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

public class Operations {
  /** Returns the number of executions that it has completed. */
  interface Step { double run() throws Exception; }
  interface Setup { Step of(int thread) throws Exception; }

  static final Duration POLL = Duration.ofMillis(100);
  static final int HISTORY = 390_000;
  static final List<AutoCloseable> clients = new CopyOnWriteArrayList<>();
  static final AtomicInteger serial = new AtomicInteger();
  static final ExecutorService pool = Executors.newCachedThreadPool();
  static String servers;
  static Admin admin;
  static Random random;
  static long historyStartMs;
  static List<Step> steps;

  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split(" ");
      try {
        double executions = 0;
        switch (words[0]) {
          case "connect" -> connect(words[1], Long.parseLong(words[2]));
          case "open" -> open(words[1], Integer.parseInt(words[2]));
          case "run" -> executions = run(Double.parseDouble(words[1]));
          default -> close();
        }
        System.out.println("{\"executions\":" + executions + "}");
      } catch (Exception e) {
        System.out.println(e.toString().replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  static void connect(String bootstrapServers, long seed) throws Exception {
    if (admin != null) admin.close(Duration.ZERO);
    servers = bootstrapServers;
    random = new Random(seed);
    admin = Admin.create(settings());
    var partitions = Map.of("written", 6, "tail", 6, "wide", 300, "history", 3, "small", 3, "large", 3, "jobs", 1);
    admin.createTopics(partitions.keySet().stream().map(name -> new NewTopic(name, partitions.get(name), (short) 3)).toList()).all().get();
    historyStartMs = System.currentTimeMillis() - HISTORY;
    try (var batches = producer(); var singles = producer("batch.size=0", "linger.ms=0", "acks=1", "enable.idempotence=false", "max.in.flight.requests.per.connection=50")) {
      for (int i = 0; i < HISTORY; i++) batches.send(new ProducerRecord<>("history", i % 3, historyStartMs + i, null, json()));
      for (int i = 0; i < 200_000; i++) batches.send(new ProducerRecord<>("jobs", json()));
      for (int i = 0; i < 30; i++) batches.send(new ProducerRecord<>("large", i % 3, null, bytes(800_000)));
      for (int i = 0; i < 300; i++) batches.send(new ProducerRecord<>("wide", i, null, json()));
      for (int i = 0; i < 9_000; i++) singles.send(new ProducerRecord<>("small", i % 3, null, json()));
    }
  }

  static void open(String operation, int size) throws Exception {
    switch (operation) {
      case "send" -> inThreads(size, t -> sender(1, 0, "linger.ms=0"));
      case "send-bytes" -> inThreads(1, t -> sender(1, size, "linger.ms=0"));
      case "send-none", "send-gzip", "send-snappy", "send-lz4", "send-zstd" ->
        inThreads(1, t -> sender(size, 0, "compression.type=" + operation.substring(5)));
      case "fan-out" -> fanOut(size);
      case "commit" -> inThreads(size, t -> committer());
      case "transaction" -> inThreads(size, t -> transactions(t));
      case "replay-json" -> inThreads(1, t -> replay("history"));
      case "replay-small-batches" -> inThreads(1, t -> replay("small"));
      case "replay-large-records" -> inThreads(1, t -> replay("large"));
      case "seek" -> inThreads(1, t -> seeker());
      case "offsets-for-times" -> inThreads(1, t -> searcher());
      case "end-offsets" -> inThreads(1, t -> {
        var consumer = kept(consumer());
        var partitions = partitions("wide", size);
        return () -> check(consumer.endOffsets(partitions).values().stream().filter(end -> end == 1).count() == size);
      });
      case "new-producer" -> inThreads(1, t -> () -> {
        try (var producer = producer("linger.ms=0")) {
          return check(producer.send(new ProducerRecord<>("written", json())).get().hasOffset());
        }
      });
      case "new-group" -> inThreads(1, t -> () -> {
        try (var consumer = consumer("group.id=" + unique(), "auto.offset.reset=earliest", "max.partition.fetch.bytes=16384")) {
          consumer.subscribe(List.of("history"));
          return check(untilRecords(() -> consumer.poll(POLL)) > 0);
        }
      });
      case "new-topic" -> inThreads(1, t -> () -> useTopic(size));
      case "jobs" -> inThreads(1, t -> worker(size));
      default -> throw new IllegalArgumentException(operation);
    }
  }

  static Step sender(int records, int bytes, String setting) {
    var producer = kept(producer(setting));
    var values = Stream.generate(() -> bytes > 0 ? bytes(bytes) : json()).limit(records).toList();
    return () -> {
      var sent = values.stream().map(value -> producer.send(new ProducerRecord<>("written", unique().getBytes(), value))).toList();
      if (records > 1) producer.flush();
      for (var future : sent) future.get();
      return 1;
    };
  }

  /** One execution lasts until every consumer has the record. */
  static void fanOut(int consumers) throws Exception {
    var received = new Semaphore(0);
    var isOpen = new AtomicBoolean(true);
    clients.add(() -> isOpen.set(false));
    for (int i = 0; i < consumers; i++) {
      var consumer = consumer();
      consumer.assign(partitions("tail", 6));
      consumer.assignment().forEach(consumer::position);
      var reading = pool.submit(() -> {
        while (isOpen.get()) received.release(consumer.poll(POLL).count());
        consumer.close(CloseOptions.timeout(Duration.ZERO));
      });
      clients.add(reading::get);
    }
    var producer = kept(producer("linger.ms=0"));
    inThreads(1, t -> () -> {
      producer.send(new ProducerRecord<>("tail", random.nextInt(6), null, json()));
      return check(received.tryAcquire(consumers, 30, TimeUnit.SECONDS));
    });
  }

  static Step committer() {
    var consumer = kept(consumer("group.id=" + unique()));
    var partition = new TopicPartition("history", 0);
    consumer.assign(List.of(partition));
    return () -> {
      consumer.commitSync(Map.of(partition, new OffsetAndMetadata(serial.incrementAndGet())));
      return 1;
    };
  }

  static Step transactions(int thread) {
    var producer = kept(producer("transactional.id=" + unique()));
    producer.initTransactions();
    return () -> {
      producer.beginTransaction();
      producer.send(new ProducerRecord<>("written", thread % 6, null, json()));
      producer.commitTransaction();
      return 1;
    };
  }

  /** One execution reads the whole topic. */
  static Step replay(String topic) {
    var consumer = kept(consumer("fetch.max.wait.ms=0"));
    var partitions = partitions(topic, 3);
    consumer.assign(partitions);
    long records = consumer.endOffsets(partitions).values().stream().mapToLong(end -> end).sum();
    return () -> {
      consumer.seekToBeginning(partitions);
      for (long left = records; left > 0; ) left -= untilRecords(() -> consumer.poll(POLL));
      return 1;
    };
  }

  static Step seeker() {
    var consumer = kept(consumer("max.poll.records=1", "max.partition.fetch.bytes=16384", "fetch.max.wait.ms=0"));
    var partition = new TopicPartition("history", 0);
    consumer.assign(List.of(partition));
    return () -> {
      consumer.seek(partition, random.nextInt(HISTORY / 3));
      return untilRecords(() -> consumer.poll(POLL));
    };
  }

  static Step searcher() {
    var consumer = kept(consumer());
    var partitions = partitions("history", 3);
    return () -> {
      int offset = random.nextInt(HISTORY / 3);
      var found = consumer.offsetsForTimes(partitions.stream().collect(Collectors.toMap(p -> p, p -> historyStartMs + 3L * offset)));
      return check(found.values().stream().allMatch(one -> one.offset() == offset));
    };
  }

  static double useTopic(int partitions) throws Exception {
    String name = unique();
    admin.createTopics(List.of(new NewTopic(name, partitions, (short) 3))).all().get();
    try (var producer = producer("linger.ms=0")) {
      var sent = IntStream.range(0, partitions).mapToObj(p -> producer.send(new ProducerRecord<>(name, p, null, json()))).toList();
      for (var future : sent) future.get();
    }
    admin.deleteTopics(List.of(name)).all().get();
    return 1;
  }

  /** One execution acknowledges and receives the jobs of one poll. */
  static Step worker(int jobs) throws Exception {
    String group = unique();
    var fromStart = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(fromStart))).all().get();
    var settings = settings("group.id=" + group, "share.acquire.mode=record_limit", "max.poll.records=" + jobs);
    var consumer = kept(new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer()));
    consumer.subscribe(List.of("jobs"));
    return () -> untilRecords(() -> consumer.poll(POLL)) / (double) jobs;
  }

  /** The first step of each thread connects its client, and does not count. */
  static void inThreads(int threads, Setup setup) throws Exception {
    steps = new ArrayList<>();
    for (int thread = 0; thread < threads; thread++) steps.add(setup.of(thread));
    run(0);
  }

  static double run(double durationMs) throws Exception {
    long endNanos = System.nanoTime() + (long) (durationMs * 1e6);
    var threads = steps.stream().map(step -> (Callable<Double>) () -> {
      double executions = 0;
      do executions += step.run();
      while (System.nanoTime() < endNanos);
      return executions;
    });
    double executions = 0;
    for (var thread : pool.invokeAll(threads.toList())) executions += thread.get();
    return executions / steps.size();
  }

  static void close() throws Exception {
    for (var client : clients) client.close();
    clients.clear();
  }

  static int untilRecords(Callable<ConsumerRecords<byte[], byte[]>> poll) throws Exception {
    for (long endMs = System.currentTimeMillis() + 30_000; System.currentTimeMillis() < endMs; ) {
      int count = poll.call().count();
      if (count > 0) return count;
    }
    throw new IllegalStateException("no record for 30 s");
  }

  static double check(boolean isRight) {
    if (!isRight) throw new IllegalStateException("wrong result");
    return 1;
  }

  static Map<String, Object> settings(String... pairs) {
    Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", servers));
    for (String pair : pairs) all.put(pair.split("=")[0], pair.split("=")[1]);
    return all;
  }

  static <Client extends AutoCloseable> Client kept(Client client) {
    clients.add(client);
    return client;
  }

  static KafkaProducer<byte[], byte[]> producer(String... pairs) {
    return new KafkaProducer<>(settings(pairs), new ByteArraySerializer(), new ByteArraySerializer());
  }

  static KafkaConsumer<byte[], byte[]> consumer(String... pairs) {
    return new KafkaConsumer<>(settings(pairs), new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  static List<TopicPartition> partitions(String topic, int count) {
    return IntStream.range(0, count).mapToObj(partition -> new TopicPartition(topic, partition)).toList();
  }

  static String unique() {
    return "item-" + serial.incrementAndGet();
  }

  static byte[] json() {
    return ("{\"order\":" + random.nextInt(1 << 30) + ",\"customer\":\"c" + random.nextInt(20_000) + "\",\"path\":\"/products/"
      + random.nextInt(1_000) + "\",\"isPaid\":" + random.nextBoolean() + "}").getBytes();
  }

  static byte[] bytes(int length) {
    var bytes = new byte[length];
    random.nextBytes(bytes);
    return bytes;
  }
}
