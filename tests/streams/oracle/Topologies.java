import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Properties;
import java.util.function.Consumer;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Branched;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.Joined;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Named;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.SlidingWindows;
import org.apache.kafka.streams.kstream.StreamJoined;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.ValueJoiner;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.WindowedSerdes;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.StoreBuilder;
import org.apache.kafka.streams.state.Stores;

/** The topologies of ../topologies.ts, by the same names. */
class Topologies {
    static final Serde<String> TEXT = Serdes.String();
    static final Produced<String, String> TEXTS = Produced.with(TEXT, TEXT);
    static final Produced<String, Long> COUNTS = Produced.with(TEXT, Serdes.Long());
    static final ValueJoiner<String, String, String> BOTH = (left, right) -> left + "+" + right;
    static final Duration FIVE = Duration.ofMillis(5);
    static final Duration TEN = Duration.ofMillis(10);
    static final Duration FIFTY = Duration.ofMillis(50);
    static final Serde<Windowed<String>> WINDOWED = WindowedSerdes.timeWindowedSerdeFrom(String.class, 10);
    static final Serde<Windowed<String>> SESSION = WindowedSerdes.sessionWindowedSerdeFrom(String.class);
    static final StreamJoined<String, String, String> JOINED = StreamJoined.with(TEXT, TEXT, TEXT);
    static final Map<String, Consumer<StreamsBuilder>> ALL = new LinkedHashMap<>();

    static Topology named(String name) {
        StreamsBuilder builder = new StreamsBuilder();
        ALL.get(name).accept(builder);
        Properties settings = new Properties();
        settings.put("topology.optimization", name.startsWith("optimized-") ? "all" : "none");
        return builder.build(settings);
    }

    static KStream<String, String> stream(StreamsBuilder builder, String topic) {
        return builder.stream(topic, Consumed.with(TEXT, TEXT));
    }

    static KTable<String, String> table(StreamsBuilder builder, String topic) {
        return builder.table(topic, Consumed.with(TEXT, TEXT));
    }

    static StoreBuilder<?> textStore(String name) {
        return Stores.timestampedKeyValueStoreBuilder(Stores.persistentTimestampedKeyValueStore(name), TEXT, TEXT);
    }

    static {
        LookupTopologies.declare();
        OptionTopologies.declare();
        ALL.put("map-values", builder ->
            stream(builder, "in").mapValues(value -> value == null ? "none" : value).to("out", TEXTS));
        ALL.put("words", builder ->
            stream(builder, "in").flatMapValues(value -> Arrays.asList(value.split("_"))).to("out", TEXTS));
        ALL.put("stateless", builder ->
            stream(builder, "in")
                .filter((key, value) -> value != null)
                .filterNot((key, value) -> value.equals("drop"))
                .map((key, value) -> KeyValue.pair(value, key))
                .flatMap((key, value) -> Arrays.asList(KeyValue.pair(key, value), KeyValue.pair(value, key)))
                .peek((key, value) -> { })
                .selectKey((key, value) -> key + value)
                .to("out", TEXTS));
        ALL.put("branch", builder -> {
            Map<String, KStream<String, String>> branches = stream(builder, "in").split()
                .branch((key, value) -> value != null && Integer.parseInt(value) > 5, Branched.as("-big"))
                .branch((key, value) -> value != null && Integer.parseInt(value) > 3, Branched.as("-middle"))
                .defaultBranch(Branched.as("-rest"));
            branches.get("KSTREAM-BRANCH-0000000001-big").to("big", TEXTS);
            branches.get("KSTREAM-BRANCH-0000000001-middle").merge(branches.get("KSTREAM-BRANCH-0000000001-rest"))
                .to("small", TEXTS);
        });
        ALL.put("count", builder -> stream(builder, "in").groupByKey().count().toStream().to("out", COUNTS));
        ALL.put("word-count", builder ->
            stream(builder, "in")
                .flatMapValues(value -> Arrays.asList(value.split("_")))
                .groupBy((key, word) -> word, Grouped.with(TEXT, TEXT))
                .count(Materialized.as("words"))
                .toStream()
                .to("out", COUNTS));
        ALL.put("reduce", builder ->
            stream(builder, "in").groupByKey().reduce((left, right) -> left + right).toStream().to("out", TEXTS));
        ALL.put("aggregate", builder ->
            stream(builder, "in")
                .selectKey((key, value) -> key)
                .groupByKey(Grouped.with(TEXT, TEXT))
                .aggregate(() -> "", (key, value, all) -> value.equals("clear") ? null : all + value,
                    Materialized.with(TEXT, TEXT))
                .toStream()
                .to("out", TEXTS));
        ALL.put("count-regroup", builder ->
            stream(builder, "in").groupByKey().count()
                .groupBy((key, count) -> KeyValue.pair(String.valueOf(count), key), Grouped.with(TEXT, TEXT))
                .count()
                .toStream()
                .to("out", COUNTS));
        ALL.put("table", builder -> table(builder, "in").toStream().to("out", TEXTS));
        ALL.put("table-filter", builder ->
            table(builder, "in").filter((key, value) -> Integer.parseInt(value) > 5).toStream().to("out", TEXTS));
        ALL.put("table-stored-filter", builder ->
            builder.table("in", Consumed.with(TEXT, TEXT), Materialized.as("rows"))
                .filter((key, value) -> Integer.parseInt(value) > 5, Materialized.as("large"))
                .mapValues(value -> value + "!", Materialized.with(TEXT, TEXT))
                .filterNot((key, value) -> value.equals("7!"))
                .toStream()
                .to("out", TEXTS));
        ALL.put("table-regroup", builder ->
            table(builder, "in")
                .groupBy((key, value) -> KeyValue.pair(value, value), Grouped.with(TEXT, TEXT))
                .count()
                .toStream()
                .to("out", COUNTS));
        ALL.put("table-reduce", builder ->
            table(builder, "in")
                .groupBy((key, value) -> KeyValue.pair(key.substring(0, 1), value), Grouped.with("first", TEXT, TEXT))
                .reduce((all, value) -> all + value, (all, value) -> all.replaceFirst(value, ""))
                .toStream()
                .to("out", TEXTS));
        ALL.put("table-aggregate", builder ->
            table(builder, "in")
                .groupBy((key, value) -> KeyValue.pair(key.substring(0, 1), value), Grouped.with(TEXT, TEXT))
                .aggregate(() -> "", (key, value, all) -> all + value, (key, value, all) -> all.replaceFirst(value, ""),
                    Materialized.with(TEXT, TEXT))
                .toStream()
                .to("out", TEXTS));
        ALL.put("to-table", builder ->
            stream(builder, "in").selectKey((key, value) -> value == null ? key : value.substring(0, 1))
                .toTable(Materialized.with(TEXT, TEXT)).toStream().to("out", TEXTS));
        ALL.put("stream-table-join", builder -> {
            KTable<String, String> right = table(builder, "right");
            stream(builder, "left").join(right, BOTH).to("out", TEXTS);
        });
        ALL.put("stream-table-left-join", builder -> {
            KTable<String, String> right = table(builder, "right");
            stream(builder, "left").leftJoin(right, BOTH).to("out", TEXTS);
        });
        ALL.put("rekeyed-join", builder -> {
            KTable<String, String> right = table(builder, "right").mapValues(value -> value + "!");
            stream(builder, "left")
                .selectKey((key, value) -> value == null || value.equals("none") ? null : value)
                .join(right, BOTH, Joined.with(TEXT, TEXT, TEXT))
                .to("out", TEXTS);
        });
        ALL.put("rekeyed-left-join", builder -> {
            KTable<String, String> right = table(builder, "right").filter((key, value) -> !value.equals("hidden"));
            stream(builder, "left")
                .selectKey((key, value) -> value == null || value.equals("none") ? null : value)
                .leftJoin(right, BOTH, Joined.with(TEXT, TEXT, TEXT, "joined"))
                .to("out", TEXTS);
        });
        ALL.put("table-join", builder ->
            table(builder, "left").join(table(builder, "right"), BOTH).toStream().to("out", TEXTS));
        ALL.put("table-left-join", builder ->
            table(builder, "left").leftJoin(table(builder, "right"), BOTH).toStream().to("out", TEXTS));
        ALL.put("table-outer-join", builder ->
            table(builder, "left").outerJoin(table(builder, "right"), BOTH).toStream().to("out", TEXTS));
        ALL.put("table-joins", builder ->
            table(builder, "left").filter((key, value) -> !value.equals("hidden"))
                .leftJoin(table(builder, "right").mapValues(value -> value + "!"), BOTH, Materialized.with(TEXT, TEXT))
                .outerJoin(table(builder, "third"), BOTH)
                .filter((key, value) -> !value.startsWith("null"))
                .groupBy((key, value) -> KeyValue.pair("all", value), Grouped.with(TEXT, TEXT))
                .count()
                .toStream()
                .to("out", COUNTS));
        ALL.put("repartition", builder ->
            stream(builder, "in").repartition()
                .mapValues(value -> value)
                .repartition(Repartitioned.with(TEXT, TEXT).withName("again"))
                .to("out", TEXTS));
        ALL.put("merge-count", builder -> {
            KStream<String, String> left = stream(builder, "left").selectKey((key, value) -> value);
            KGroupedStream<String, String> grouped = left.merge(stream(builder, "right"))
                .groupByKey(Grouped.with("by-key", TEXT, TEXT));
            grouped.count().toStream().to("counts", COUNTS);
            grouped.reduce((first, second) -> second).toStream().to("latest", TEXTS);
        });
        ALL.put("cogroup", builder -> {
            KGroupedStream<String, String> right = stream(builder, "right").selectKey((key, value) -> key)
                .groupByKey(Grouped.with(TEXT, TEXT));
            stream(builder, "left").groupByKey()
                .<String>cogroup((key, value, all) -> all + value)
                .cogroup(right, (key, value, all) -> all + "(" + value + ")")
                .aggregate(() -> "", Materialized.with(TEXT, TEXT))
                .toStream()
                .to("out", TEXTS);
        });
        ALL.put("named", builder -> {
            KTable<String, String> names =
                builder.table("right", Consumed.with(TEXT, TEXT).withName("people"), Materialized.as("people-store"));
            builder.stream("left", Consumed.with(TEXT, TEXT).withName("orders"))
                .filter((key, value) -> true, Named.as("valid"))
                .selectKey((key, value) -> key, Named.as("by-person"))
                .join(names, BOTH, Joined.with(TEXT, TEXT, TEXT, "with-person"))
                .groupBy((key, value) -> value, Grouped.with("by-value", TEXT, TEXT))
                .count(Named.as("counted"), Materialized.as("counts"))
                .filter((key, count) -> count > 1, Named.as("often"))
                .toStream(Named.as("stream"))
                .to("out", Produced.with(TEXT, Serdes.Long()).withName("written"));
        });
        ALL.put("tumbling-count", builder ->
            stream(builder, "in").groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(TEN)).count()
                .toStream().to("out", Produced.with(WINDOWED, Serdes.Long())));
        ALL.put("tumbling-grace", builder ->
            stream(builder, "in").groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(TEN, FIVE)).count()
                .toStream().to("out", Produced.with(WINDOWED, Serdes.Long())));
        ALL.put("hopping-reduce", builder ->
            stream(builder, "in").filter((key, value) -> value != null).groupByKey()
                .windowedBy(TimeWindows.ofSizeAndGrace(TEN, FIVE).advanceBy(FIVE))
                .reduce((left, right) -> left + right, Named.as("reduced"), Materialized.as("windows"))
                .toStream().to("out", Produced.with(WINDOWED, TEXT)));
        ALL.put("sliding-aggregate", builder ->
            stream(builder, "in").selectKey((key, value) -> key).groupByKey(Grouped.with(TEXT, TEXT))
                .windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(TEN, Duration.ofMillis(20)))
                .aggregate(() -> "", (key, value, all) -> all + value, Materialized.with(TEXT, TEXT))
                .toStream().to("out", Produced.with(WINDOWED, TEXT)));
        ALL.put("session-count", builder ->
            stream(builder, "in").groupByKey().windowedBy(SessionWindows.ofInactivityGapWithNoGrace(FIVE)).count()
                .toStream().to("out", Produced.with(SESSION, Serdes.Long())));
        ALL.put("session-aggregate", builder ->
            stream(builder, "in").filter((key, value) -> value != null).groupByKey()
                .windowedBy(SessionWindows.ofInactivityGapAndGrace(FIVE, Duration.ofMillis(100)))
                .aggregate(() -> "", (key, value, all) -> all + value, (key, left, right) -> left + right,
                    Materialized.with(TEXT, TEXT))
                .toStream().to("out", Produced.with(SESSION, TEXT)));
        ALL.put("tumbling-emit-on-close", builder ->
            stream(builder, "in").groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(TEN))
                .emitStrategy(EmitStrategy.onWindowClose()).count()
                .toStream().to("out", Produced.with(WINDOWED, Serdes.Long())));
        ALL.put("sliding-emit-on-close", builder ->
            stream(builder, "in").groupByKey().windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(TEN, FIVE))
                .emitStrategy(EmitStrategy.onWindowClose()).count()
                .toStream().to("out", Produced.with(WINDOWED, Serdes.Long())));
        ALL.put("session-emit-on-close", builder ->
            stream(builder, "in").groupByKey().windowedBy(SessionWindows.ofInactivityGapAndGrace(FIVE, FIVE))
                .emitStrategy(EmitStrategy.onWindowClose()).count()
                .toStream().to("out", Produced.with(SESSION, Serdes.Long())));
        ALL.put("windows-regroup", builder ->
            stream(builder, "in").groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(TEN, TEN)).count()
                .filter((key, count) -> count < 3)
                .groupBy((key, count) -> KeyValue.pair(key.key() + key.window().start(), count),
                    Grouped.with(TEXT, Serdes.Long()))
                .count()
                .toStream().to("out", COUNTS));
        ALL.put("suppress-window", builder ->
            stream(builder, "in").groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(TEN, FIVE)).count()
                .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
                .toStream().to("out", Produced.with(WINDOWED, Serdes.Long())));
        ALL.put("suppress-session", builder ->
            stream(builder, "in").groupByKey().windowedBy(SessionWindows.ofInactivityGapWithNoGrace(FIVE)).count()
                .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()).withName("final"))
                .toStream().to("out", Produced.with(SESSION, Serdes.Long())));
        ALL.put("suppress-session-retention", builder ->
            stream(builder, "in").groupByKey().windowedBy(SessionWindows.ofInactivityGapWithNoGrace(FIVE))
                .count(Materialized.<String, Long, SessionStore<Bytes, byte[]>>as("sessions").withRetention(FIFTY))
                .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
                .toStream().to("out", Produced.with(SESSION, Serdes.Long())));
        ALL.put("suppress-time", builder ->
            stream(builder, "in").groupByKey().count()
                .suppress(Suppressed.untilTimeLimit(FIVE, Suppressed.BufferConfig.unbounded()))
                .toStream().to("out", COUNTS));
        ALL.put("suppress-one-record", builder ->
            table(builder, "in")
                .suppress(Suppressed.untilTimeLimit(FIFTY, Suppressed.BufferConfig.maxRecords(1).emitEarlyWhenFull()))
                .toStream().to("out", TEXTS));
        ALL.put("suppress-full", builder ->
            stream(builder, "in").groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(TEN)).count()
                .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.maxRecords(1).shutDownWhenFull()))
                .toStream().to("out", Produced.with(WINDOWED, Serdes.Long())));
        ALL.put("stream-join", builder ->
            stream(builder, "left").join(stream(builder, "right"), BOTH, JoinWindows.ofTimeDifferenceWithNoGrace(TEN),
                JOINED).to("out", TEXTS));
        ALL.put("stream-left-join", builder ->
            stream(builder, "left").leftJoin(stream(builder, "right"), BOTH,
                JoinWindows.ofTimeDifferenceWithNoGrace(TEN), JOINED).to("out", TEXTS));
        ALL.put("stream-left-join-grace", builder ->
            stream(builder, "left").selectKey((key, value) -> key).leftJoin(
                stream(builder, "right").mapValues(value -> value), BOTH,
                JoinWindows.ofTimeDifferenceAndGrace(TEN, FIVE).after(FIVE),
                StreamJoined.with(TEXT, TEXT, TEXT).withName("joined").withStoreName("kept")).to("out", TEXTS));
        ALL.put("stream-outer-join", builder ->
            stream(builder, "left").outerJoin(stream(builder, "right"), BOTH,
                JoinWindows.ofTimeDifferenceWithNoGrace(TEN), JOINED).to("out", TEXTS));
        ALL.put("punctuate", builder ->
            stream(builder, "in").process(() -> new Processor<String, String, String, String>() {
                @Override
                public void init(ProcessorContext<String, String> context) {
                    context.schedule(TEN, PunctuationType.STREAM_TIME,
                        time -> context.forward(new Record<>("stream", String.valueOf(time), time)));
                    context.schedule(Duration.ofSeconds(1), PunctuationType.WALL_CLOCK_TIME,
                        time -> context.forward(new Record<>("wall", String.valueOf(time), time)));
                }

                @Override
                public void process(Record<String, String> record) { }
            }, Named.as("timer")).to("out", TEXTS));
        ALL.put("same-topic-twice", builder -> {
            stream(builder, "in").filter((key, value) -> true).to("first", TEXTS);
            stream(builder, "in").mapValues(value -> value + "!").to("second", TEXTS);
        });
    }
}
