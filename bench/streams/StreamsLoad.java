// Runs a workload with Kafka Streams, in the same steps as load.ts and topologies.ts. Reads a Load as JSON and prints
// the measurements. The stores are RocksDB with its default settings.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.processor.StateRestoreListener;

public class StreamsLoad implements StateRestoreListener {
    public record Measured(long count, long wallMs, long cpuMs) { }

    private static JsonNode load;
    private final AtomicLong counted = new AtomicLong();
    private volatile Measured began;

    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        load = json.readTree(args[0]);
        for (long leftMs = load.get("warmUpMs").asLong(), round = 0; leftMs > 0; round++)
            leftMs -= new StreamsLoad().run("java-" + round, "warm-up", leftMs).wallMs;
        System.out.println(json.writeValueAsString(new StreamsLoad().run("java", "java", Long.MAX_VALUE)));
    }

    private Measured run(String id, String output, long limitMs) throws InterruptedException {
        String name = load.get("topology").asText();
        boolean isRestore = name.equals("restore");
        KafkaStreams streams = new KafkaStreams(topology(name, output), config(isRestore ? "restoring" : id, id));
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        if (isRestore) streams.setGlobalStateRestoreListener(this);
        streams.start();
        long count = load.get("count").asLong();
        while (began == null || (counted.get() < count && wallMs() - began.wallMs < limitMs)) Thread.sleep(10);
        streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        return new Measured(counted.get(), wallMs() - began.wallMs, cpuMs() - began.cpuMs);
    }

    private static Properties config(String applicationId, String directory) {
        Properties config = new Properties();
        config.put("application.id", applicationId);
        config.put("bootstrap.servers", load.get("servers").asText());
        config.put("state.dir", load.get("directory").asText() + "/" + directory);
        config.put("statestore.cache.max.bytes", load.get("cacheMaxBytes").asText());
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        // With the default of 16 kB, round trips to the broker would limit the throughput.
        config.put("producer.batch.size", "262144");
        config.put("producer.linger.ms", "100");
        // Closing waits for the last fetch.
        config.put("consumer.fetch.max.wait.ms", "50");
        return config;
    }

    private Topology topology(String name, String output) {
        StreamsBuilder builder = new StreamsBuilder();
        JoinWindows near = JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(1), Duration.ofMinutes(1));
        switch (name) {
            case "filter-map" -> counting(builder, "left")
                .filter((key, value) -> !value.endsWith("0"))
                .mapValues(value -> value.toUpperCase(Locale.ROOT))
                .to(output);
            case "word-count" -> builder.<String, String>stream("left")
                .peek((key, line) -> begin())
                .flatMapValues(line -> Arrays.asList(line.split(" ")))
                .selectKey((key, word) -> word)
                .repartition()
                .peek((key, word) -> count())
                .groupByKey()
                .count()
                .toStream()
                .to(output);
            case "stream-join" ->
                counting(builder, "left").join(counting(builder, "right"), StreamsLoad::halves, near).to(output);
            case "left-join" -> counting(builder, "left")
                .leftJoin(counting(builder, "right"), (left, right) -> left,
                    JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(1), Duration.ofSeconds(1)))
                .to(output);
            case "final-counts" -> counts(builder, "left", 0)
                .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
                .toStream()
                .to(output);
            case "window-join" -> counts(builder, "left", 300_000)
                .join(counts(builder, "right", 300_000), (left, right) -> left + "/" + right)
                .toStream()
                .to(output);
            case "table-join" ->
                counting(builder, "left").join(builder.<String, String>table("right"), StreamsLoad::halves).to(output);
            case "restore" -> builder.table("left", Materialized.as("rows"));
            default -> throw new IllegalArgumentException("no topology " + name);
        }
        return builder.build();
    }

    private KStream<String, String> counting(StreamsBuilder builder, String topic) {
        return builder.<String, String>stream(topic).peek((key, value) -> count());
    }

    private KTable<Windowed<String>, Long> counts(StreamsBuilder builder, String topic, long graceMs) {
        return counting(builder, topic)
            .groupByKey(Grouped.with(Serdes.String(), Serdes.String()))
            .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofSeconds(10), Duration.ofMillis(graceMs)))
            .count();
    }

    private static String halves(String left, String right) {
        return left.substring(50) + right.substring(50);
    }

    private void begin() {
        if (began == null) began = new Measured(0, wallMs(), cpuMs());
    }

    private void count() {
        if (counted.getAndIncrement() == 0) begin();
    }

    @Override
    public void onRestoreStart(TopicPartition partition, String store, long start, long end) {
        begin();
    }

    @Override
    public void onBatchRestored(TopicPartition partition, String store, long offset, long records) {
        counted.addAndGet(records);
    }

    @Override
    public void onRestoreEnd(TopicPartition partition, String store, long records) { }

    private static long wallMs() {
        return System.nanoTime() / 1_000_000;
    }

    private static long cpuMs() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis();
    }
}
