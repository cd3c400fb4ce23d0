import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.math.BigDecimal;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.header.ConnectHeaders;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.storage.HeaderConverter;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

/** Replaces the results in golden files with those of Kafka's plugins. golden-file.ts describes the format. */
@SuppressWarnings("unchecked")
public class Oracle {
  static final Map<String, String> envelopes = new HashMap<>();
  static final JsonConverter json = new JsonConverter();

  /** The arguments are the file with the named data, and the golden files. */
  public static void main(String[] paths) throws Exception {
    json.configure(Map.of("replace.null.with.default", "false"), false);
    for (String line : Files.readAllLines(Path.of(paths[0]))) envelopes.put(line.split(" ")[0], line.split(" ", 2)[1]);
    for (String path : Arrays.copyOfRange(paths, 1, paths.length)) {
      List<String> lines = new ArrayList<>();
      Object plugin = null;
      for (String line : Files.readAllLines(Path.of(path))) {
        if (line.matches("\\w.*")) plugin = create(line.split(" ", 2));
        String input = line.split(" => ")[0];
        lines.add(line.matches("  \\S.*") ? input + " => " + result(plugin, input.substring(2)) : line);
      }
      Files.write(Path.of(path), lines);
    }
  }

  static Object create(String[] parts) throws Exception {
    Object plugin = Class.forName("org.apache.kafka.connect." + parts[0]).getConstructor().newInstance();
    Map<String, Object> settings = new ObjectMapper().readValue(parts[1], Map.class);
    settings.put("converter.type", "value");
    try {
      ((Configurable) plugin).configure(settings);
      return plugin;
    } catch (RuntimeException invalid) {
      return null;
    }
  }

  static String result(Object plugin, String input) {
    if (plugin == null) return "invalid";
    SchemaAndValue data = input.startsWith("<") ? null : data(input);
    try {
      if (!(plugin instanceof HeaderConverter converter)) return applied(plugin, data);
      if (data == null) {
        SchemaAndValue read = converter.toConnectHeader("t", "h", input.substring(1).getBytes(UTF_8));
        return text(read.schema(), read.value());
      }
      byte[] bytes = converter.fromConnectHeader("t", "h", data.schema(), data.value());
      return bytes == null ? "tombstone" : "'" + new String(bytes, UTF_8) + "'";
    } catch (RuntimeException failure) {
      return "error";
    }
  }

  static SchemaAndValue data(String input) {
    String envelope = envelopes.getOrDefault(input, "{\"schema\":null,\"payload\":" + input + "}");
    return json.toConnectData("t", envelope.getBytes(UTF_8));
  }

  static String applied(Object plugin, SchemaAndValue data) {
    var headers = new ConnectHeaders().addString("a", "1").addString("b", "2").addString("a", "3");
    var record = new SinkRecord("shop.Orders-12", 3, data.schema(), data.value(), data.schema(), data.value(), 7,
        1735603506078L, TimestampType.CREATE_TIME, headers);
    if (plugin instanceof Predicate) return String.valueOf(((Predicate<SinkRecord>) plugin).test(record));
    List<String> before = parts(record);
    SinkRecord result = ((Transformation<SinkRecord>) plugin).apply(record);
    if (result == null) return "dropped";
    String changes = parts(result).stream().filter(part -> !before.contains(part)).collect(joining("; "));
    return changes.isEmpty() ? "same" : changes;
  }

  static List<String> parts(SinkRecord record) {
    StringJoiner headers = new StringJoiner(",", "headers [", "]");
    record.headers().forEach(header -> headers.add(header.key() + "=" + text(header.schema(), header.value())));
    return List.of("topic " + record.topic(), "partition " + record.kafkaPartition(), "time " + record.timestamp(),
        "key " + text(record.keySchema(), record.key()), text(record.valueSchema(), record.value()), headers.toString());
  }

  static String text(Schema schema, Object value) {
    return value(value) + (schema == null ? "" : " as " + schema(schema));
  }

  static String schema(Schema schema) {
    String type = switch (schema.type()) {
      case STRUCT -> schema.fields().stream().map(f -> f.name() + ":" + schema(f.schema())).collect(joining(",", "{", "}"));
      case ARRAY -> "[" + schema(schema.valueSchema()) + "]";
      case MAP -> "<" + schema(schema.keySchema()) + "," + schema(schema.valueSchema()) + ">";
      case FLOAT32 -> "float";
      case FLOAT64 -> "double";
      default -> schema.type().getName();
    };
    for (Object note : new Object[] {schema.name(), schema.version(), schema.doc(), schema.parameters()}) {
      if (note != null) type += "/" + value(note).replaceAll("'|org.apache.kafka.connect.data.", "");
    }
    return type + (schema.isOptional() ? "?" : "") + (schema.defaultValue() == null ? "" : "=" + value(schema.defaultValue()));
  }

  static String value(Object value) {
    if (value instanceof String) return "'" + value + "'";
    if (value instanceof byte[] bytes) return "0x" + HexFormat.of().formatHex(bytes);
    if (value instanceof Date date) return "@" + date.getTime();
    if (value instanceof BigDecimal decimal) return decimal.toPlainString() + "m";
    // Before Java 19, a float is sometimes printed with more digits than it needs.
    for (int digits = 0; value instanceof Float single && Float.isFinite(single); digits++) {
      String rounded = String.format("%." + digits + "e", single);
      if (Float.parseFloat(rounded) == single) return value(Double.valueOf(rounded));
    }
    if (value instanceof Number number && Double.isFinite(number.doubleValue())) {
      return new BigDecimal(number.toString()).stripTrailingZeros().toPlainString();
    }
    if (value instanceof List<?> list) return list.stream().map(Oracle::value).collect(joining(",", "[", "]"));
    Map<Object, Object> members = new HashMap<>();
    if (value instanceof Struct struct) struct.schema().fields().forEach(f -> members.put(f.name(), struct.getWithoutDefault(f.name())));
    else if (value instanceof Map<?, ?> map) members.putAll(map);
    else return String.valueOf(value);
    return members.entrySet().stream().map(e -> e.getKey() + ":" + value(e.getValue())).sorted().collect(joining(",", "{", "}"));
  }
}
