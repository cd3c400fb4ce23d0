// Runs one application of Kafka Streams after the other, as sides.ts commands. It has the words of topologies.ts and
// the steps of naru-side.ts. The stores are RocksDB with its default settings.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.time.Instant;
import java.util.*;
import java.util.concurrent.CountDownLatch;
import java.util.function.Function;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.processor.api.*;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.*;

@SuppressWarnings({"unchecked", "rawtypes"})
public class StreamsSurvey {
    private static final String STORE = "rows";
    private static final Serde<String> TEXT = Serdes.String();
    private static final Duration WINDOW = Duration.ofSeconds(50);
    private static final Duration TEN_SECONDS = Duration.ofSeconds(10);
    private static final TimeWindows TUMBLING = TimeWindows.ofSizeWithNoGrace(WINDOW);
    private static final JoinWindows NEAR = JoinWindows.ofTimeDifferenceWithNoGrace(Duration.ofSeconds(5));
    private static final ValueJoiner<Object, Object, String> JOINED = (left, right) -> left + "/" + right;
    private static final Predicate<String, String> IS_EVEN = (key, value) -> value.charAt(8) % 2 == 0;
    private static final Reducer<String> LATEST = (all, value) -> value;
    private static final Aggregator<String, String, String> ADD = (key, value, all) -> head(all) + value;
    private static final Function<String, String> BY_HEAD = StreamsSurvey::head;

    private final StreamsBuilder builder = new StreamsBuilder();
    private final Deque<Object> stack = new ArrayDeque<>();
    private final JsonNode application;
    private KafkaStreams streams;
    private Metric processed;

    /** Arguments: the bootstrap servers and the state directory. */
    public static void main(String[] arguments) throws Exception {
        ObjectMapper json = new ObjectMapper();
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        StreamsSurvey current = null;
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            JsonNode command = json.readTree(line);
            if (command.get("do").asText().equals("start")) current = new StreamsSurvey(command);
            try {
                reply(current.execute(command, arguments));
            } catch (RuntimeException error) {
                halt(error);
            }
        }
        System.exit(0);
    }

    private StreamsSurvey(JsonNode application) {
        this.application = application;
    }

    private long execute(JsonNode command, String[] arguments) throws InterruptedException {
        switch (command.get("do").asText()) {
            case "start" -> start(arguments[0], arguments[1]);
            case "pause" -> streams.pause();
            case "process" -> {
                streams.resume();
                for (long before = -1; ; Thread.sleep(5)) {
                    long total = ((Double) processed.metricValue()).longValue();
                    if (total >= command.get("total").asLong() && total == before) return total;
                    before = total;
                }
            }
            case "query" -> {
                return query(command.get("query").asText(), command.get("calls").asInt(), command.get("keys").asInt());
            }
            default -> {
                streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
                streams.cleanUp();
            }
        }
        return 0;
    }

    private void start(String servers, String directory) throws InterruptedException {
        for (String word : application.get("topology").asText().split(" ")) {
            Object result = apply(word);
            if (result != null) stack.push(result);
        }
        builder.stream(own("signals")).process(() -> new ContextualProcessor<Object, Object, Object, Object>() {
            public void process(Record<Object, Object> record) {
                context().commit();
                reply(0);
            }
        });
        streams = new KafkaStreams(builder.build(), config(servers, directory));
        streams.setUncaughtExceptionHandler(error -> {
            halt(error);
            return null;
        });
        if (application.get("restores").asBoolean()) streams.setGlobalStateRestoreListener(new StateRestoreListener() {
            public void onRestoreStart(TopicPartition partition, String store, long start, long end) {
                reply(0);
            }

            public void onBatchRestored(TopicPartition partition, String store, long offset, long records) { }

            public void onRestoreEnd(TopicPartition partition, String store, long records) { }
        });
        CountDownLatch running = new CountDownLatch(1);
        streams.setStateListener((state, before) -> {
            if (state == KafkaStreams.State.RUNNING) running.countDown();
        });
        streams.start();
        running.await();
        for (Metric metric : streams.metrics().values())
            if (metric.metricName().group().equals("stream-thread-metrics")
                && metric.metricName().name().equals("process-total")) processed = metric;
    }

    private Properties config(String servers, String directory) {
        Properties config = new Properties();
        config.put("application.id", application.get("id").asText());
        config.put("bootstrap.servers", servers);
        config.put("state.dir", directory + "/java");
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        // With the default of 16 kB, round trips to the broker would limit the throughput.
        config.put("producer.batch.size", "262144");
        config.put("producer.linger.ms", "100");
        // The defaults would add waits to each input.
        config.put("consumer.fetch.max.wait.ms", "10");
        config.put("poll.ms", "5");
        config.put("retry.backoff.ms", "10");
        // By default, closed windows are looked for once in a second, which is longer than most inputs take.
        config.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_OUTER_JOIN_SPURIOUS_RESULTS_FIX, 50L);
        config.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 50L);
        return config;
    }

    /** The first switch has the words with two operands, whose second one is on top of the stack. */
    private Object apply(String word) {
        if (word.matches("merge|cogroup|(join|leftJoin|outerJoin).*")) {
            Object other = stack.pop();
            return switch (word) {
                case "merge" -> stream().merge((KStream) other);
                case "cogroup" -> group().cogroup(ADD).cogroup((KGroupedStream) other, ADD);
                case "joinStream" -> stream().join((KStream) other, JOINED, NEAR);
                case "joinNearest" -> stream().join((KStream) other, JOINED,
                    JoinWindows.ofTimeDifferenceAndGrace(Duration.ofMillis(200), Duration.ofMinutes(1)));
                case "leftJoinStream" -> stream().leftJoin((KStream) other, JOINED, NEAR);
                case "outerJoinStream" -> stream().outerJoin((KStream) other, JOINED, NEAR);
                case "joinTable" -> stream().join((KTable) other, JOINED);
                case "leftJoinTable" -> stream().leftJoin((KTable) other, JOINED);
                case "joinGlobal" -> stream().join(global(other), (key, value) -> head(value), JOINED);
                case "leftJoinGlobal" -> stream().leftJoin(global(other), (key, value) -> head(value), JOINED);
                case "join" -> table().join((KTable) other, JOINED);
                case "leftJoin" -> table().leftJoin((KTable) other, JOINED);
                case "outerJoin" -> table().outerJoin((KTable) other, JOINED);
                case "joinForeign" -> table().join((KTable) other, BY_HEAD, JOINED);
                case "leftJoinForeign" -> table().leftJoin((KTable) other, BY_HEAD, JOINED);
                default -> throw new IllegalArgumentException("no topology has the word " + word);
            };
        }
        return switch (word) {
            case "left", "right" -> builder.stream(input(word));
            case "leftTable" -> builder.table(input("left"));
            case "leftStored" -> builder.table(input("left"), Materialized.as(STORE));
            case "rightTable" -> builder.table(input("right"));
            case "rightVersioned" -> builder.table(input("right"),
                Materialized.as(Stores.persistentVersionedKeyValueStore(STORE, Duration.ofMinutes(1))));
            case "rightGlobal" -> builder.globalTable(input("right"));
            case "filter" -> stream().filter(IS_EVEN);
            case "filterNot" -> stream().filterNot(IS_EVEN);
            case "map" -> stream().map((key, value) -> KeyValue.pair(head(value), key));
            case "mapValues" -> stream().mapValues(value -> value.toUpperCase(Locale.ROOT));
            case "flatMap" -> stream().flatMap((key, value) ->
                Arrays.stream(value.split(" ")).map(one -> KeyValue.pair(one, key)).toList());
            case "flatMapValues" -> stream().flatMapValues(value -> Arrays.asList(value.split(" ")));
            case "selectKey" -> stream().selectKey((key, value) -> head(value));
            case "peek" -> stream().peek(IS_EVEN::test);
            case "repartition" -> stream().repartition();
            case "toTable" -> stream().toTable(Materialized.as(STORE));
            case "process" -> stream().process(() -> new ContextualProcessor<String, String, String, String>() {
                public void process(Record<String, String> record) {
                    context().forward(record.withKey(head(record.value())));
                }
            });
            case "groupByKey" -> stream().groupByKey(Grouped.with(TEXT, TEXT));
            case "groupBy" -> stream().groupBy((key, value) -> head(value), Grouped.with(TEXT, TEXT));
            case "tumbling" -> group().windowedBy(TUMBLING);
            case "tumblingFinal" -> group().windowedBy(TUMBLING).emitStrategy(EmitStrategy.onWindowClose());
            case "hopping" -> group().windowedBy(TUMBLING.advanceBy(TEN_SECONDS));
            case "sliding" -> group().windowedBy(SlidingWindows.ofTimeDifferenceWithNoGrace(TEN_SECONDS));
            case "sessions" -> group().windowedBy(SessionWindows.ofInactivityGapWithNoGrace(TEN_SECONDS));
            case "count", "countUncached", "countStored", "reduce", "aggregate" -> aggregate(word, stack.pop());
            case "aggregateAll" -> ((CogroupedKStream) stack.pop()).aggregate(() -> "");
            case "aggregateAllTumbling" -> ((CogroupedKStream) stack.pop()).windowedBy(TUMBLING)
                .aggregate(() -> "", Materialized.with(TEXT, TEXT));
            case "writeRows", "writeCounts" -> applyInSteps("to", table().toStream());
            case "filterRows" -> table().filter(IS_EVEN);
            case "filterNotRows" -> table().filterNot(IS_EVEN);
            case "mapRows" -> table().mapValues(value -> value.toUpperCase(Locale.ROOT));
            case "suppress" ->
                table().suppress((Suppressed) Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()));
            case "suppressFor" ->
                table().suppress(Suppressed.untilTimeLimit(TEN_SECONDS, Suppressed.BufferConfig.unbounded()));
            case "groupRows" -> table().groupBy((key, value) -> KeyValue.pair(head(value), value));
            case "countRows" -> rows().count();
            case "reduceRows" -> rows().reduce(LATEST, (all, value) -> all);
            case "aggregateRows" -> rows().aggregate(() -> "", (key, value, all) -> value, (key, value, all) -> all);
            default -> applyInSteps(word, stream());
        };
    }

    private Object applyInSteps(String word, KStream<String, String> stream) {
        var lastValues = Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore("last"), TEXT, TEXT);
        switch (word) {
            case "forEach" -> stream.foreach(IS_EVEN::test);
            case "print" -> stream.print(Printed.toSysOut());
            case "branch" -> stream.split().branch(IS_EVEN).defaultBranch().values().forEach(stack::push);
            case "to" -> stream.to(own("out"));
            case "through" -> {
                stream.to(own("through"));
                return builder.stream(own("through"));
            }
            case "processValues" -> {
                builder.addStateStore(lastValues);
                return stream.processValues(() -> new LastValues(true), "last");
            }
            case "readGlobalStore" -> {
                builder.addGlobalStore(lastValues, input("right"), Consumed.with(TEXT, TEXT),
                    () -> new ContextualProcessor<String, String, Void, Void>() {
                        public void process(Record<String, String> record) {
                            KeyValueStore<String, String> store = context().getStateStore("last");
                            store.put(record.key(), record.value());
                        }
                    });
                return stream.processValues(() -> new LastValues(false));
            }
            default -> throw new IllegalArgumentException("no topology has the word " + word);
        }
        return null;
    }

    private static final class LastValues implements FixedKeyProcessor<String, String, String> {
        private final boolean writes;
        private FixedKeyProcessorContext<String, String> context;
        private KeyValueStore<String, String> store;

        LastValues(boolean writes) {
            this.writes = writes;
        }

        public void init(FixedKeyProcessorContext<String, String> context) {
            this.context = context;
            store = context.getStateStore("last");
        }

        public void process(FixedKeyRecord<String, String> record) {
            context.forward(record.withValue(Objects.requireNonNullElse(store.get(record.key()), "")));
            if (writes) store.put(record.key(), record.value());
        }
    }

    private static Object aggregate(String word, Object group) {
        Materialized stored = Materialized.with(null, null);
        if (word.equals("countUncached")) stored = stored.withCachingDisabled();
        if (word.equals("countStored")) stored = Materialized.as(STORE).withRetention(Duration.ofHours(1));
        boolean counts = word.startsWith("count");
        boolean reduces = word.equals("reduce");
        if (group instanceof KGroupedStream one)
            return counts ? one.count(stored) : reduces ? one.reduce(LATEST) : one.aggregate(() -> "", ADD);
        if (group instanceof TimeWindowedKStream one)
            return counts ? one.count(stored) : reduces ? one.reduce(LATEST) : one.aggregate(() -> "", ADD);
        SessionWindowedKStream one = (SessionWindowedKStream) group;
        if (counts) return one.count(stored);
        return reduces ? one.reduce(LATEST) : one.aggregate(() -> "", ADD, (key, earlier, later) -> later);
    }

    private long query(String query, int calls, int keys) {
        QueryableStoreType<?> type = switch (query) {
            case "fetch" -> QueryableStoreTypes.windowStore();
            case "fetchSessions" -> QueryableStoreTypes.sessionStore();
            case "row" -> QueryableStoreTypes.timestampedKeyValueStore();
            default -> QueryableStoreTypes.keyValueStore();
        };
        Object store = streams.store(StoreQueryParameters.fromNameAndType(STORE, type));
        long found = 0;
        for (int n = 0; n < calls; n++) {
            int key = (int) (n * 7_919L % keys);
            found += switch (query) {
                case "get", "row" -> ((ReadOnlyKeyValueStore) store).get(keyOf(key)) == null ? 0 : 1;
                case "range" -> count(((ReadOnlyKeyValueStore) store).range(keyOf(key), keyOf(key + 9)), 10);
                case "page" -> count(((ReadOnlyKeyValueStore) store).range(keyOf(key), null), 10);
                case "all" -> count(((ReadOnlyKeyValueStore) store).all(), Long.MAX_VALUE);
                case "fetch" -> count(
                    ((ReadOnlyWindowStore) store).fetch(keyOf(key), Instant.EPOCH, Instant.now()), Long.MAX_VALUE);
                default -> count(((ReadOnlySessionStore) store).fetch(keyOf(key)), Long.MAX_VALUE);
            };
        }
        return found;
    }

    private static long count(KeyValueIterator<?, ?> rows, long limit) {
        try (rows) {
            long found = 0;
            for (; found < limit && rows.hasNext(); found++) rows.next();
            return found;
        }
    }

    private KStream<String, String> stream() {
        return (KStream<String, String>) stack.pop();
    }

    private KTable<String, String> table() {
        return (KTable<String, String>) stack.pop();
    }

    private KGroupedStream<String, String> group() {
        return (KGroupedStream<String, String>) stack.pop();
    }

    private KGroupedTable<String, String> rows() {
        return (KGroupedTable<String, String>) stack.pop();
    }

    private static GlobalKTable<String, String> global(Object table) {
        return (GlobalKTable<String, String>) table;
    }

    private String input(String topic) {
        return application.get("inputs").asText() + "." + topic;
    }

    private String own(String topic) {
        return application.get("id").asText() + "." + topic;
    }

    private static String head(String value) {
        return value.substring(0, Math.min(9, value.length()));
    }

    private static String keyOf(int number) {
        String digits = String.valueOf(number);
        return "k00000000".substring(0, 9 - digits.length()) + digits;
    }

    private static void reply(long value) {
        System.err.println("reply " + value);
    }

    private static void halt(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
