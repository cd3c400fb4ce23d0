import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Properties;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.TimestampedKeyValueStore;
import org.apache.kafka.streams.state.TimestampedWindowStore;
import org.apache.kafka.streams.state.ValueAndTimestamp;
import org.apache.kafka.streams.test.TestRecord;

/**
 * Plays the inputs of golden files through Apache Kafka's TopologyTestDriver and writes its results into them. The
 * format of the files is in ../golden-file.ts.
 */
public final class Oracle {
    private static final ByteArrayDeserializer BYTES = new ByteArrayDeserializer();

    /** Arguments: golden files. */
    public static void main(String[] files) throws Exception {
        for (String file : files) {
            List<String> answered = new ArrayList<>();
            List<String> run = new ArrayList<>();
            for (String line : Files.readAllLines(Path.of(file))) {
                boolean isInput = line.startsWith("> ");
                boolean isHead = line.startsWith("#") || line.startsWith("topology ");
                if (isHead && !run.isEmpty() && run.get(run.size() - 1).startsWith("> ")) {
                    answered.addAll(answer(run));
                    run.clear();
                }
                if (isInput || isHead) run.add(line);
            }
            answered.addAll(answer(run));
            Files.writeString(Path.of(file), String.join("\n", answered) + "\n");
        }
    }

    /** One run: comments, the name of the topology, inputs. Returns them with what followed from each. */
    private static List<String> answer(List<String> run) throws Exception {
        List<String> lines = new ArrayList<>();
        Topology topology = null;
        TopologyTestDriver driver = null;
        try {
            for (String line : run) {
                lines.add(line);
                if (line.startsWith("topology ")) {
                    topology = Topologies.named(line.split(" ")[1]);
                    driver = new TopologyTestDriver(topology, settings(line.endsWith(" cached")), Instant.EPOCH);
                } else if (line.startsWith("> ")) {
                    try {
                        play(driver, line.substring(2));
                    } catch (RuntimeException failure) {
                        lines.add("! fails");
                        break;
                    }
                    readTopics(driver, lines);
                }
            }
            // The stores of Java that are ordered by time also list some windows that have expired.
            if (run.stream().noneMatch(line -> line.startsWith("topology tumbling-emit-on-close")))
                readStores(driver, lines);
            if (run.get(0).startsWith("#")) lines.add(topology.describe().toString());
            lines.add("");
            return lines;
        } finally {
            if (driver != null) driver.close();
        }
    }

    private static Properties settings(boolean isCached) throws Exception {
        Properties settings = new Properties();
        settings.put(StreamsConfig.APPLICATION_ID_CONFIG, "app");
        settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, "not-used:1");
        settings.put(StreamsConfig.STATE_DIR_CONFIG, Files.createTempDirectory("naru-oracle-").toString());
        settings.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, isCached ? 10_485_760 : 0);
        settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        return settings;
    }

    private static void play(TopologyTestDriver driver, String input) {
        if (input.startsWith("wait ")) {
            driver.advanceWallClockTime(Duration.ofMillis(Long.parseLong(input.substring("wait ".length()))));
            return;
        }
        int space = input.indexOf(' ');
        String[] parts = input.substring(space + 1).split(" #");
        int equals = parts[0].indexOf('=');
        int at = parts[0].lastIndexOf('@');
        Headers headers = new RecordHeaders();
        for (int i = 1; i < parts.length; i++) {
            String[] header = parts[i].split("=");
            headers.add(header[0], header[1].getBytes(StandardCharsets.UTF_8));
        }
        String key = textOrNull(parts[0].substring(0, equals));
        String value = textOrNull(parts[0].substring(equals + 1, at));
        long timestamp = Long.parseLong(parts[0].substring(at + 1));
        driver.createInputTopic(input.substring(0, space), new StringSerializer(), new StringSerializer())
            .pipeInput(new TestRecord<>(key, value, headers, timestamp));
    }

    private static String textOrNull(String text) {
        return text.equals("∅") ? null : text;
    }

    private static void readTopics(TopologyTestDriver driver, List<String> lines) {
        for (String topic : new TreeSet<>(driver.producedTopicNames())) {
            List<String> written = new ArrayList<>();
            for (TestRecord<byte[], byte[]> record : driver.createOutputTopic(topic, BYTES, BYTES).readRecordsToList()) {
                StringBuilder line = new StringBuilder(topic + " " + text(record.key()) + "=" + text(record.value()));
                line.append("@").append(record.timestamp() == null ? 0 : record.timestamp());
                for (Header header : record.headers())
                    line.append(" #").append(header.key()).append("=").append(text(header.value()));
                written.add(line.toString());
            }
            // Changes of different keys have no order: a store may log them later.
            if (topic.endsWith("-changelog"))
                written.sort(Comparator.comparing((String line) -> line.substring(0, line.indexOf('='))));
            lines.addAll(written);
        }
    }

    @SuppressWarnings("unchecked")
    private static void readStores(TopologyTestDriver driver, List<String> lines) {
        for (String name : new TreeMap<>(driver.getAllStateStores()).keySet()) {
            if (name.matches("(?i).*(subscription|versions).*")) continue;
            StateStore store = driver.getAllStateStores().get(name);
            String prefix = "store " + name + " ";
            if (store instanceof TimestampedKeyValueStore) {
                try (KeyValueIterator<Object, ValueAndTimestamp<Object>> rows =
                    ((TimestampedKeyValueStore<Object, Object>) store).all()) {
                    rows.forEachRemaining((row) -> lines.add(
                        prefix + row.key + "=" + row.value.value() + "@" + row.value.timestamp()));
                }
            } else if (store instanceof TimestampedWindowStore) {
                try (KeyValueIterator<Windowed<Object>, ValueAndTimestamp<Object>> rows =
                    ((TimestampedWindowStore<Object, Object>) store).all()) {
                    rows.forEachRemaining((row) -> lines.add(
                        prefix + window(row.key) + "=" + row.value.value() + "@" + row.value.timestamp()));
                }
            } else if (store instanceof SessionStore) {
                try (KeyValueIterator<Windowed<Object>, Object> rows =
                    ((SessionStore<Object, Object>) store).fetch(null, null)) {
                    rows.forEachRemaining((row) -> lines.add(
                        prefix + window(row.key) + "=" + row.value + "@" + row.key.window().end()));
                }
            }
        }
    }

    private static String window(Windowed<Object> key) {
        return key.key() + "[" + key.window().start() + "," + key.window().end() + "]";
    }

    /** Printable ASCII as it is; from the first other byte on, a bar and hexadecimal digits. */
    private static String text(byte[] bytes) {
        if (bytes == null) return "∅";
        StringBuilder text = new StringBuilder();
        int i = 0;
        while (i < bytes.length && bytes[i] > ' ' && bytes[i] < 127 && bytes[i] != '|') text.append((char) bytes[i++]);
        if (i < bytes.length) text.append('|');
        while (i < bytes.length) text.append(String.format("%02x", bytes[i++]));
        return text.toString();
    }
}
