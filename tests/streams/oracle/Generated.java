import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.io.File;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Properties;
import java.util.function.BiFunction;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;

/** Runs the cases of ../properties in Kafka's TopologyTestDriver. ../properties/build.ts makes the same calls. */
@SuppressWarnings("unchecked")
public final class Generated {
    private static final Serde<String> TEXT = Serdes.String();
    private static final Serde<Object> KEY = (Serde<Object>) (Serde<?>) TEXT;
    private static final ValueJoiner<String, String, String> JOINED =
        (left, right) -> "(" + (left == null ? "-" : left) + "/" + (right == null ? "-" : right) + ")";

    private final Properties settings = new Properties();
    private final StreamsBuilder builder;
    private final Duration retention;
    private int stores;

    /** Arguments: a file of cases, which is replaced by their outputs, and the retention of windows. */
    public static void main(String[] arguments) throws Exception {
        ObjectMapper json = new ObjectMapper();
        File file = new File(arguments[0]);
        ArrayNode outputs = json.createArrayNode();
        for (JsonNode given : json.readTree(file)) {
            ArrayNode output = outputs.addArray();
            try {
                new Generated(Duration.ofMillis(Long.parseLong(arguments[1]))).run(given, output);
            } catch (RuntimeException failure) {
                output.addObject().put("key", "failure").put("value", failure + ", caused by " + failure.getCause());
            }
        }
        json.writeValue(file, outputs);
    }

    private Generated(Duration retention) {
        this.retention = retention;
        settings.put("application.id", "app");
        settings.put("bootstrap.servers", "not-used:1");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
        // By default, closed windows are looked for once in a second of wall-clock time.
        settings.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_OUTER_JOIN_SPURIOUS_RESULTS_FIX, 0L);
        settings.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 0L);
        builder = new StreamsBuilder(new TopologyConfig(new StreamsConfig(settings)));
    }

    private void run(JsonNode given, ArrayNode outputs) {
        stream(given.get("plan")).to("out", Produced.with(KEY, TEXT));
        try (TopologyTestDriver driver = new TopologyTestDriver(builder.build(), settings, Instant.EPOCH)) {
            for (JsonNode input : given.get("inputs"))
                driver.createInputTopic(input.get("topic").asText(), TEXT.serializer(), TEXT.serializer())
                    .pipeInput(input.get("key").asText(), input.get("value").textValue(), input.get("time").asLong());
            var topic = driver.createOutputTopic("out", TEXT.deserializer(), TEXT.deserializer());
            for (var one : topic.readRecordsToList())
                outputs.addObject().put("key", one.key()).put("value", one.value()).put("time", one.timestamp());
        }
    }

    private KStream<Object, String> stream(JsonNode plan) {
        JsonNode first = plan.at("/of/0");
        JsonNode second = plan.at("/of/1");
        String type = plan.path("type").asText();
        switch (plan.get("op").asText()) {
            case "stream":
                return builder.stream(plan.get("topic").asText(), Consumed.with(KEY, TEXT));
            case "rekey":
                return stream(first).selectKey((key, value) -> key.equals("c") ? "a" : key);
            case "merge":
                return stream(first).merge(stream(second));
            case "lookup":
                if (type.equals("join")) return stream(first).join(table(second), JOINED);
                return stream(first).leftJoin(table(second), JOINED);
            case "joinStreams":
                JoinWindows windows = JoinWindows.ofTimeDifferenceAndGrace(time(plan, "before"), time(plan, "grace"))
                    .after(time(plan, "after"));
                if (type.equals("join")) return stream(first).join(stream(second), JOINED, windows);
                if (type.equals("leftJoin")) return stream(first).leftJoin(stream(second), JOINED, windows);
                return stream(first).outerJoin(stream(second), JOINED, windows);
            default:
                return table(plan).toStream((key, value) -> key instanceof Windowed<?> one
                    ? one.key() + "[" + one.window().start() + "," + one.window().end() + "]"
                    : key);
        }
    }

    private KTable<Object, String> table(JsonNode plan) {
        String op = plan.get("op").asText();
        if (op.equals("table")) return builder.table(plan.get("topic").asText(), Consumed.with(KEY, TEXT));
        if (op.equals("aggregate"))
            return ((KTable<Object, String>) aggregate(plan)).mapValues((value) -> value, stored(plan));
        KTable<Object, String> first = table(plan.at("/of/0"));
        KTable<Object, String> second = plan.get("of").has(1) ? table(plan.at("/of/1")) : null;
        String type = plan.path("type").asText();
        switch (op) {
            case "filter":
                return first.filter((key, value) -> isClosing(key) || value.length() % 3 != 2, stored(plan));
            case "mapValues":
                return first.mapValues((value) -> value + "!", stored(plan));
            case "joinTables":
                if (type.equals("join")) return first.join(second, JOINED, stored(plan));
                if (type.equals("leftJoin")) return first.leftJoin(second, JOINED, stored(plan));
                return first.outerJoin(second, JOINED, stored(plan));
            case "joinByForeignKey":
                BiFunction<Object, String, Object> foreignKey = Generated::groupOf;
                if (type.equals("join")) return first.join(second, foreignKey, JOINED);
                return first.leftJoin(second, foreignKey, JOINED);
            case "suppress":
                var buffer = Suppressed.BufferConfig.unbounded();
                Suppressed<?> until = plan.has("after")
                    ? Suppressed.untilTimeLimit(Duration.ofMillis(plan.get("after").asLong()), buffer)
                    : Suppressed.untilWindowCloses(buffer);
                return first.suppress((Suppressed<Object>) until);
            case "regroup":
                return first.groupBy((key, value) -> KeyValue.pair(groupOf(key, value), value), Grouped.with(KEY, TEXT))
                    .aggregate(() -> "0", weigh(1), weigh(-1))
                    .filter((key, sum) -> !sum.equals("0"));
            default:
                throw new IllegalArgumentException(op + " is not a table");
        }
    }

    private KTable<?, String> aggregate(JsonNode plan) {
        KGroupedStream<Object, String> first = stream(plan.at("/of/0")).groupByKey(Grouped.with(KEY, TEXT));
        Aggregator<Object, String, String> add = (key, value, all) -> added(all, value);
        Merger<Object, String> merge = (key, left, right) -> added(left, right);
        CogroupedKStream<Object, String> both = plan.get("of").has(1)
            ? first.cogroup(add).cogroup(stream(plan.at("/of/1")).groupByKey(Grouped.with(KEY, TEXT)), add)
            : null;
        var emit = plan.path("isFinal").asBoolean() ? EmitStrategy.onWindowClose() : EmitStrategy.onWindowUpdate();
        Duration grace = time(plan, "grace");
        switch (plan.at("/windows/kind").asText()) {
            case "time":
                var fixed = TimeWindows.ofSizeAndGrace(time(plan, "size"), grace).advanceBy(time(plan, "advance"));
                if (both != null) return both.windowedBy(fixed).aggregate(() -> "", retained(plan));
                return first.windowedBy(fixed).emitStrategy(emit).aggregate(() -> "", add, retained(plan));
            case "sliding":
                var sliding = SlidingWindows.ofTimeDifferenceAndGrace(time(plan, "difference"), grace);
                if (both != null) return both.windowedBy(sliding).aggregate(() -> "", retained(plan));
                return first.windowedBy(sliding).emitStrategy(emit).aggregate(() -> "", add, retained(plan));
            case "session":
                var sessions = SessionWindows.ofInactivityGapAndGrace(time(plan, "gap"), grace);
                if (both != null) return both.windowedBy(sessions).aggregate(() -> "", merge, retained(plan));
                return first.windowedBy(sessions).emitStrategy(emit).aggregate(() -> "", add, merge, retained(plan));
            default:
                if (both != null) return both.aggregate(() -> "", retained(plan));
                return first.aggregate(() -> "", add, retained(plan));
        }
    }

    /** Stores and cogroups do not inherit the serde of windowed keys. */
    private static Serde<?> keySerde(JsonNode plan) {
        JsonNode aggregate = plan.findParent("windows");
        if (aggregate == null) return KEY;
        long size = time(aggregate, "size").plus(time(aggregate, "difference")).toMillis();
        return size == 0
            ? WindowedSerdes.sessionWindowedSerdeFrom(String.class)
            : WindowedSerdes.timeWindowedSerdeFrom(String.class, size);
    }

    private <S extends StateStore> Materialized<Object, String, S> retained(JsonNode plan) {
        var store = Materialized.<Object, String, S>with(KEY, TEXT).withRetention(retention);
        return plan.path("isUncached").asBoolean() ? store.withCachingDisabled() : store;
    }

    private <S extends StateStore> Materialized<Object, String, S> stored(JsonNode plan) {
        Serde<Object> key = (Serde<Object>) keySerde(plan);
        if (!plan.path("isStored").asBoolean()) return Materialized.with(key, TEXT);
        return Materialized.<Object, String, S>as("store" + stores++).withKeySerde(key);
    }

    private static Duration time(JsonNode plan, String name) {
        return Duration.ofMillis(plan.at("/windows/" + name).asLong());
    }

    private static String added(String all, String value) {
        char[] letters = (all + value).toCharArray();
        Arrays.sort(letters);
        return new String(letters);
    }

    private static Aggregator<Object, String, String> weigh(int sign) {
        return (key, value, sum) -> String.valueOf(Integer.parseInt(sum) + sign * (1 + value.chars().sum()));
    }

    private static boolean isClosing(Object key) {
        return (key instanceof Windowed<?> windowed ? windowed.key() : key).equals("z");
    }

    private static Object groupOf(Object key, String value) {
        return isClosing(key) ? "z" : value.length() % 2 == 0 ? "a" : "b";
    }
}
